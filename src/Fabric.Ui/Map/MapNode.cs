using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Ui.Map;

/// <summary>A node on the map.</summary>
/// <param name="State">The member state, as in <c>fabric members</c>; null if unknown.</param>
/// <param name="HasJournal">Whether the node's journal is available and covers that moment.</param>
/// <param name="MissingPeers">The nodes that had a pod CIDR but to which this node had no tunnel.</param>
public sealed record MapNode(NodeName Node, string? State, bool HasJournal, ImmutableArray<MapPod> Pods, int TunnelCount, ImmutableArray<NodeName> MissingPeers)
{
    /// <summary>Whether the node's pods are still being read.</summary>
    public bool IsLoading { get; init; }

    /// <summary>The error if the node's journal can't be read; otherwise null.</summary>
    public string? Fault { get; init; }

    /// <summary>The number of peers that are routed directly, without a tunnel.</summary>
    public int DirectPeers { get; init; }

    /// <summary>Its paths to other nodes: <c>2 direct, 1 tunnel</c>.</summary>
    public string PathSummary => string.Join(", ", new[]
    {
        DirectPeers > 0 ? $"{DirectPeers} direct" : null,
        TunnelCount > DirectPeers ? MapGroup.FormatCount(TunnelCount - DirectPeers, "tunnel") : null,
    }.OfType<string>());

    /// <summary>A short description of the node's problem; null if it is healthy.</summary>
    public string? Problem
    {
        get
        {
            if (Fault is not null)
                return "damaged journal";
            if (State is not (null or "up"))
                return State;
            if (MissingPeers.IsEmpty)
                return null;
            return $"no tunnel to {string.Join(", ", MissingPeers.Take(3))}{(MissingPeers.Length > 3 ? $" and {MissingPeers.Length - 3} more" : "")}";
        }
    }
}
