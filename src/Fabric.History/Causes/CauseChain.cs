using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A chain of events, newest first, in which each event is followed by its cause.</summary>
/// <param name="Missing">Null if the last link is the root cause. Otherwise a message about the earlier event that the journal lacks.</param>
public sealed record CauseChain(ImmutableArray<CauseLink> Links, string? Missing)
{
    public static CauseChain Empty { get; } = new([], null);

    /// <summary>The earliest known event; null in an empty chain.</summary>
    public CauseLink? Origin => Links.IsEmpty ? null : Links[^1];

    /// <summary>The Kubernetes object of the newest event that refers to one.</summary>
    public ObjectRef? Object => Links.Select(l => l.Object).FirstOrDefault(o => o is not null);

    /// <summary>Prepends an event that was caused by the chain's newest event.</summary>
    public CauseChain Prepend(RecordedEvent later) => this with { Links = Links.Insert(0, CauseLink.Of(later)) };
}

/// <summary>One event in a <see cref="CauseChain"/>.</summary>
/// <param name="Ordering">The position in this node's journal; for a cluster event, the position of the local copy.</param>
/// <param name="Time">The event's time; for a cluster event, when the original was written rather than the local copy.</param>
/// <param name="Entity">The entity that persisted the event; for a cluster event, the original entity.</param>
/// <param name="Text">The event's description.</param>
/// <param name="Object">The Kubernetes object that it names.</param>
public sealed record CauseLink(
    long Ordering, DateTimeOffset Time, PersistenceId Entity, long SequenceNr, string Text, CorrelationId Correlation, ObjectRef? Object)
{
    /// <summary>Whether the event is from the cluster store. Its <see cref="SequenceNr"/> is then the same on all nodes.</summary>
    [JsonIgnore]
    public bool IsClusterEvent { get; private init; }

    public static CauseLink Of(RecordedEvent e) => e.Event is IObservedEvent observed
        ? new CauseLink(e.Ordering, (observed as ClusterEventObserved)?.Hlc.Time
            ?? e.Envelope.WallTime, observed.Source, observed.SequenceNr, observed.Description,
            e.Envelope.Correlation, e.Envelope.ObjectRef)
        { IsClusterEvent = observed is ClusterEventObserved }
        : new CauseLink(e.Ordering, e.Envelope.WallTime, e.Envelope.Stream, e.Envelope.SequenceNr, e.Event.Describe(), e.Envelope.Correlation,
            e.Envelope.ObjectRef);
}
