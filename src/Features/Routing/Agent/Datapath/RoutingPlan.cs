using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Reconcile.FlowPlan;

namespace Fabric.Routing.Agent;

/// <summary>
/// The flows of direct routing, which accept and send unencapsulated packets for each pod CIDR and routed prefix (an IP pool's block) of a peer. A node
/// that only tunnels has none.
/// </summary>
/// <remarks>Not thread-safe; lives on the event loop.</remarks>
internal sealed class RoutingPlan : IFlowSource
{
    private const string PeerKind = "direct-path";

    private readonly Dictionary<NodeName, (TunnelEvent.TunnelOpened Tunnel, RoutingMode Mode, PeerRoute[] Direct)> _peers = [];
    private (object Routing, object Tunnels)? _lastInputs;
    private NetworkParameters? _network;
    private PrefixPlan<(bool V4, bool V6)>? _prefixes;

    public static CauseRule Causes { get; } =
        new(RoutingChanged.StreamKind, [PeerKind], (e, _) => e is RoutingChanged change ? change.Paths.Select(path => OwnerOf(path.Peer)) : []);

    public void Start(NodeState state, NetworkParameters network, bool hasMeters)
    {
        (_network, _lastInputs, _prefixes) = (network, null, null);
        _peers.Clear();
    }

    public Plan Update(Plan plan, NodeState state)
    {
        if (state is not { Bridge.Configured: { DirectMtuBytes: { } directMtu } bridge, Agent.Node: var node })
            return plan;
        _prefixes ??= NewPrefixPlan(_network!, OwnerIdOf(RoutingChanged.Stream(node)));
        plan = _prefixes.Update(plan, state, state.Routing, static (paths, peer) => (paths.CarriesPrefixes(peer, false), paths.CarriesPrefixes(peer, true)));
        if (_lastInputs is var (routing, tunnels) && ReferenceEquals(routing, state.Routing) && ReferenceEquals(tunnels, state.Tunnels))
            return plan;
        var (builder, stream) = (plan.ToBuilder(), RoutingChanged.Stream(node));
        var ownerId = OwnerIdOf(stream);
        if (_lastInputs is null)
        {
            builder[stream] = ToPlannedFlows(
            [
                .. DirectFlows.Shared(_network!, ownerId),
                .. directMtu > bridge.MtuBytes ? OversizeFlows.For(_network!, bridge.MtuBytes, ownerId) : [],
                .. bridge.RoutedCidrs is { } routed ? DirectFlows.FromRoutedCidrs(_network!, routed, ownerId) : [],
            ]);
        }
        foreach (var removed in _peers.Keys.Where(peer => state.Tunnels.GetValueOrDefault(peer) is not { Key: null }).ToList())
        {
            _peers.Remove(removed);
            builder.Remove(OwnerOf(removed));
        }
        // A tunnel with its own key connects to a node of another CNI plugin.
        foreach (var tunnel in state.Tunnels.Values.Where(t => t.Key is null))
            PlanPeer(builder, tunnel, state.Routing, ownerId);
        _lastInputs = (state.Routing, state.Tunnels);
        return builder.ToImmutable();
    }

    private static PrefixPlan<(bool V4, bool V6)> NewPrefixPlan(NetworkParameters network, ulong ownerId) => new(PeerKind, (_, isDirect, prefix) =>
        (prefix.IsV6 ? isDirect.V6 : isDirect.V4)
            ? [DirectFlows.FromPeer(network, prefix, ownerId), DirectFlows.ToNeighbor(prefix, ownerId)]
            : [DirectFlows.FromPeer(network, prefix, ownerId)]);

    private static PersistenceId OwnerOf(NodeName peer) => new(PeerKind, peer.Value);

    private static ImmutableArray<PlannedFlow> ToPlannedFlows(IEnumerable<Flow> flows) => [.. flows.Select(PlannedFlow.Of)];

    private void PlanPeer(Plan.Builder plan, TunnelEvent.TunnelOpened tunnel, RoutingState routing, ulong ownerId)
    {
        PeerRoute[] direct = [.. tunnel.PodCidrs.Where(cidr => routing.IsDirect(tunnel.Peer, cidr)).Select(cidr => routing.Paths[cidr])];
        if (_peers.TryGetValue(tunnel.Peer, out var cached) && ReferenceEquals(cached.Tunnel, tunnel) && cached.Mode == routing.Mode
            && cached.Direct.SequenceEqual(direct))
            return;
        _peers[tunnel.Peer] = (tunnel, routing.Mode, direct);
        var network = _network!;
        // A node that reverts to tunnel mode still accepts direct packets. It replies to probes through the tunnel, so its peers revert too.
        var sending =
            from peer in tunnel.PodCidrs
            from localCidr in network.Gateway!.PodCidrs
            where localCidr.IsV6 == peer.IsV6 && routing.Mode != RoutingMode.Tunnel
            select routing.IsDirect(tunnel.Peer, peer)
                ? DirectFlows.ToPeer(network, localCidr, peer, ownerId)
                : DirectFlows.ProbesTo(network, localCidr, peer, ownerId);
        var fromPrefixes = direct.Where(path => path.CarriesPrefixes).Select(path => DirectFlows.ToNeighbor(path.PodCidr, ownerId));
        plan[OwnerOf(tunnel.Peer)] =
            ToPlannedFlows([.. tunnel.PodCidrs.Select(cidr => DirectFlows.FromPeer(network, cidr, ownerId)), .. sending, .. fromPrefixes]);
    }
}
