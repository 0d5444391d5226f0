using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Ui.Map;

/// <summary>A node on the map.</summary>
/// <param name="State">Its membership, as <c>fabric members</c> says it; null: nobody knows.</param>
/// <param name="IsKnown">Whether there is a journal that knows the node's pods at that moment.</param>
/// <param name="Unconnected">The nodes to whose pods it had no tunnel, although they had pods' addresses.</param>
public sealed record MapNode(NodeName Node, string? State, bool IsKnown, ImmutableArray<MapPod> Pods, int Tunnels, ImmutableArray<NodeName> Unconnected)
{
    /// <summary>Its pods are not read yet.</summary>
    public bool IsAwaited { get; init; }

    /// <summary>Why its journal can't be read; null: it can.</summary>
    public string? Fault { get; init; }

    /// <summary>How many of its peers it reaches without a tunnel.</summary>
    public int Direct { get; init; }

    /// <summary>Its paths to other nodes: <c>2 direct, 1 tunnel</c>.</summary>
    public string Paths => string.Join(", ", new[] { Direct > 0 ? $"{Direct} direct" : null, Tunnels > Direct ? MapGroup.Count(Tunnels - Direct, "tunnel") : null }.OfType<string>());

    /// <summary>What is wrong with it, in a few words; null: nothing.</summary>
    public string? Trouble => Fault is not null ? "damaged journal" : State is not (null or "up") ? State
        : !Unconnected.IsEmpty ? $"no tunnel to {string.Join(", ", Unconnected.Take(3))}{(Unconnected.Length > 3 ? $" and {Unconnected.Length - 3} more" : "")}"
        : null;
}
