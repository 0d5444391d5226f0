using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The addresses of the cluster's pods and nodes, as one node knows them. A domain name allows none of them.</summary>
/// <remarks>Whoever runs a domain chooses its addresses, and could otherwise open any pod or node with it.</remarks>
public sealed class InClusterAddresses
{
    private readonly object? _bridge, _tunnels;
    private readonly ImmutableArray<Cidr> _podNetwork;

    // Most nodes have no rule with a domain name, and the peers may be thousands.
    private readonly Lazy<HashSet<IpAddress>> _nodes;

    private InClusterAddresses(NodeState state)
    {
        var (bridge, tunnels) = (state.Bridge.Configured, state.Tunnels);
        (_bridge, _tunnels, _podNetwork) = (bridge, tunnels, PodNetworkOf(state));
        _nodes = new(() => [.. LocalNodeAddresses.Of(bridge), .. tunnels.Values.SelectMany(peer => peer.Vteps.Concat(peer.Addresses ?? []))]);
    }

    public static InClusterAddresses None { get; } = new(NodeState.Initial);

    /// <summary>The addresses that names did not allow in a recorded state. The release with <see cref="ServiceSets"/> let them allow all.</summary>
    public static InClusterAddresses AsRecorded(NodeState state) => ServiceSets.AreIn(state.Policies) ? None : new(state);

    /// <summary>All addresses that pods may have, including IP pools and the pod CIDRs of other plugins' nodes.</summary>
    public static ImmutableArray<Cidr> PodNetworkOf(NodeState state) => state.Bridge.Configured is { } bridge
        ? [.. bridge.ClusterCidrs, .. state.Tunnels.Values.Where(t => t.Key is not null).SelectMany(t => t.PodCidrs)]
        : [];

    /// <summary>The addresses in a state; this instance if the state has the same bridge and tunnels.</summary>
    public InClusterAddresses Update(NodeState state) =>
        ReferenceEquals(_bridge, state.Bridge.Configured) && ReferenceEquals(_tunnels, state.Tunnels) ? this : new(state);

    public bool Contains(IpAddress address) => _podNetwork.Any(cidr => cidr.Contains(address)) || _nodes.Value.Contains(address);
}
