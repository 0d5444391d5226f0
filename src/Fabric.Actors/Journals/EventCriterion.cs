using System.Collections.Immutable;
using System.Text;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>A condition that an event must meet to be found in a journal (<see cref="INodeJournal.FindAsync"/>).</summary>
public abstract record EventCriterion
{
    private EventCriterion()
    {
    }

    /// <summary>Matches the events of one stream.</summary>
    public sealed record InStream(PersistenceId Stream) : EventCriterion;

    /// <summary>Matches the events of all streams of one entity kind.</summary>
    public sealed record OfKind(string Kind) : EventCriterion;

    /// <summary>Matches the events of streams with this name prefix. Use it only for prefixes that few streams have.</summary>
    public sealed record InStreamsWithPrefix(string Prefix) : EventCriterion;

    /// <summary>Matches any version of a manifest name, such as <c>attachment-ready</c>.</summary>
    public sealed record ManifestName(string Name) : EventCriterion;

    /// <summary>Matches the events caused by one request.</summary>
    public sealed record CausedBy(CorrelationId Correlation) : EventCriterion;

    /// <summary>Matches events that refer to a Kubernetes object, regardless of its UID and resource version.</summary>
    public sealed record AboutObject(string Kind, string Namespace, string Name) : EventCriterion;

    /// <summary>Matches events whose stored payload contains the text.</summary>
    public sealed record PayloadContains(string Text) : EventCriterion;

    /// <summary>Matches if all criteria match. An empty list matches every event.</summary>
    public sealed record All(params ImmutableArray<EventCriterion> Criteria) : EventCriterion;

    /// <summary>Matches if at least one criterion matches.</summary>
    public sealed record Any(params ImmutableArray<EventCriterion> Criteria) : EventCriterion;

    public bool Matches(EventEnvelope e) => this switch
    {
        InStream c => e.Stream == c.Stream,
        OfKind c => e.Stream.Kind == c.Kind,
        InStreamsWithPrefix c => e.Stream.Value.StartsWith(c.Prefix, StringComparison.Ordinal),
        ManifestName c => e.Manifest.StartsWith(c.Name + '/', StringComparison.Ordinal),
        CausedBy c => e.Correlation == c.Correlation,
        AboutObject c => e.ObjectRef is { } o && (o.Kind, o.Namespace, o.Name) == (c.Kind, c.Namespace, c.Name),
        PayloadContains c => e.Payload.Span.IndexOf(Encoding.UTF8.GetBytes(c.Text)) >= 0,
        All c => c.Criteria.All(x => x.Matches(e)),
        Any c => c.Criteria.Any(x => x.Matches(e)),
        _ => throw new System.Diagnostics.UnreachableException(ToString()),
    };
}

/// <summary>A search for events in a journal.</summary>
/// <param name="From">The first journal position that is searched.</param>
/// <param name="Through">The last journal position that is searched.</param>
/// <param name="Limit">The maximum number of events to return.</param>
/// <param name="NewestFirst">Whether to search backwards from <paramref name="Through"/>, and return the events in that order.</param>
public sealed record EventSearch(
    EventCriterion Criterion, long From = 1, long Through = long.MaxValue, int Limit = int.MaxValue, bool NewestFirst = false);
