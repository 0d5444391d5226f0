using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>A search for events. An event must match every property that is set.</summary>
/// <remarks>
/// <see cref="Pod"/> and <see cref="Container"/> find the streams of the pod's ports, and all other events that the same requests caused (addresses,
/// port numbers, flows).
/// </remarks>
public sealed record EventQuery
{
    public const int DefaultLimit = 1000;
    public const int MaxLimit = 100_000;

    /// <summary>Stream kinds of a node's journal; <see cref="Kind"/> may also be an event's name without version.</summary>
    public static ImmutableArray<string> StreamKinds { get; } =
    [
        .. InstalledFeatures.Of<FeatureEvents>().Select(feature => feature.StreamKind).OfType<string>()
            .Concat(["bridge", "flow", "node", "node-networks", "observed", "pool", "port", "tunnel"]).Order(StringComparer.Ordinal),
    ];

    public static ImmutableArray<string> Parameters { get; } =
        ["pod", "container", "node", "entity", "correlation", "kind", "since", "until", "limit", "follow", "payload"];

    /// <summary>NAMESPACE/NAME.</summary>
    public string? Pod { get; init; }

    /// <summary>A container id or its beginning, at least 4 characters.</summary>
    public string? Container { get; init; }

    /// <summary>Finds the cluster's events about this node, and the events of the tunnel to it.</summary>
    public NodeName? Node { get; init; }

    public PersistenceId? Entity { get; init; }

    public CorrelationId? Correlation { get; init; }

    /// <summary>One of <see cref="StreamKinds"/>, or an event's name such as <c>attachment-ready</c>.</summary>
    public string? Kind { get; init; }

    /// <summary>Whether the query targets a feature's separate journal, whose events are numbered independently.</summary>
    public bool IsForJournalOf(FeatureEvents feature) => feature.SeparateCatalog is { } catalog
        && (Entity?.Kind == feature.StreamKind || Kind == feature.StreamKind || Kind is { } kind && catalog.Names.Contains(kind));

    public EventBound? Since { get; init; }

    public EventBound? Until { get; init; }

    /// <summary>The maximum number of events, 1 to <see cref="MaxLimit"/>. If more match, the newest are returned.</summary>
    public int Limit { get; init; } = DefaultLimit;

    /// <summary>Whether to keep streaming new events as they are committed.</summary>
    public bool Follow { get; init; }

    /// <summary>Whether entries carry the stored payload.</summary>
    public bool Payload { get; init; }
}
