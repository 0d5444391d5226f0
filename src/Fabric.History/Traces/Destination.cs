using System.Collections.Immutable;

namespace Fabric.History;

/// <summary>How features translate a target address, such as a Service IP, to pods. By default the packet goes directly to its target.</summary>
public sealed record Destination
{
    public static Destination Untranslated { get; } = new();

    /// <summary>Feature-specific results of resolving the target. A feature retrieves its result with <see cref="Find{T}"/>.</summary>
    public ImmutableArray<object> Findings { get; init; } = [];

    /// <summary>The node at which a packet from outside the cluster enters; null if that is not known.</summary>
    public PastNode? IngressNode { get; init; }

    /// <summary>Why the packet can't reach any pod; null if resolving the target found no problem.</summary>
    public string? Fault { get; init; }

    /// <summary>Whether <see cref="Fault"/> means that the available journals can't trace the packet, which may still arrive.</summary>
    public bool IsUntraceable { get; init; }

    /// <summary>The packets to follow instead, one for each endpoint; null if the target is not translated.</summary>
    public IEnumerable<PacketQuery>? Endpoints { get; init; }

    public T? Find<T>()
        where T : class => Findings.OfType<T>().FirstOrDefault();
}
