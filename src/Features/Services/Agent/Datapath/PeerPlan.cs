using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>The Service flows that depend on the cluster's nodes: their addresses, their host ports, and the external clients that they relay.</summary>
/// <remarks>Only the flows of changed peers are rebuilt. Not thread-safe; lives on the event loop.</remarks>
/// <param name="ownerId">The id in the cookies of the flows that belong to no peer.</param>
/// <param name="nodePortCidrs">The node addresses on which node ports are open; empty: all.</param>
internal sealed class PeerPlan(
    BridgeEvent.BridgeConfigured bridge, NetworkParameters network, ulong ownerId, ServiceScope scope, ImmutableArray<Cidr> nodePortCidrs)
{
    private readonly Cookie _cookie = new(ServicesFeature.FlowKind, ownerId);
    private readonly Dictionary<NodeName, PlannedPeer> _peers = [];
    private readonly SortedSet<uint> _localFrontends = [];
    private NodeState? _last;
    private PeerFinder? _finder;

    /// <summary>The owner of the flows that belong to no peer.</summary>
    public static PersistenceId LocalOwner { get; } = new(FrontendPlan.Kind, "node");

    public Plan Update(Plan plan, NodeState state)
    {
        var havePeersChanged = !ReferenceEquals(state.Tunnels, _last?.Tunnels) || !ReferenceEquals(state.Prefixes, _last?.Prefixes);
        if (!havePeersChanged && ReferenceEquals(state.Services, _last?.Services))
            return plan;
        if (_last is null || !PodHostPort.AreSame(state.Services.HostPorts, _last.Services.HostPorts))
            plan = Set(plan, LocalOwner, LocalFlows(state.Services.HostPorts ?? []));
        if (havePeersChanged)
            (plan, _finder) = (PlanPeers(plan, state), null);
        var changed = state.Services.ChangesSince(_last?.Services ?? ServiceState.Empty).Select(change => (change.New ?? change.Old)!.Id);
        _last = state;
        return changed.Union(havePeersChanged ? _localFrontends : []).ToList().Aggregate(plan, (updated, id) => PlanLocalPolicy(updated, id, state));
    }

    /// <summary>The pod addresses of peers that accept no relayed packets: agents of the last release, and other plugins' nodes.</summary>
    internal static IEnumerable<Cidr> MasqueradedCidrs(NodeState state, TunnelEvent.TunnelOpened tunnel) => tunnel.AcceptsRelays
        ? []
        : tunnel.PodCidrs.Concat(state.Prefixes.ForNode(tunnel.Peer)).Where(pods => state.Bridge.Configured!.ClusterCidrs.Any(cidr => cidr.Contains(pods)));

    private static PersistenceId OwnerOf(NodeName peer) => new(FrontendPlan.Kind, $"peer/{peer}");

    private static Plan Set(Plan plan, PersistenceId owner, IEnumerable<Flow> flows)
    {
        ImmutableArray<PlannedFlow> planned = [.. flows.Select(PlannedFlow.Of)];
        return plan.TryGetValue(owner, out var existing) && existing.SequenceEqual(planned) ? plan : plan.SetItem(owner, planned);
    }

    private IEnumerable<Flow> LocalFlows(ImmutableArray<PodHostPort> hostPorts) =>
    [
        .. NodePortFlows.For(network, ownerId), .. RelayFlows.For(network, ownerId),
        .. LocalNodeAddresses.Of(bridge).Order().Select(address => NodePortFlows.ForAddress(network, address, null, nodePortCidrs, _cookie)),
        .. NodePortFlows.ForHostPorts(hostPorts, null, _cookie),
    ];

    private Plan PlanPeers(Plan plan, NodeState state)
    {
        foreach (var departed in _peers.Keys.Where(peer => !state.Tunnels.ContainsKey(peer)).ToList())
        {
            _peers.Remove(departed);
            plan = plan.Remove(OwnerOf(departed));
        }
        // Nodes behind one NAT may all report its address. The first keeps it, because a match can have only one flow.
        var taken = LocalNodeAddresses.Of(bridge).ToHashSet();
        foreach (var tunnel in state.Tunnels.Values)
        {
            IpAddress[] addresses = [.. tunnel.Vteps.Concat(tunnel.Addresses ?? []).Where(taken.Add)];
            Cidr[] masqueraded = scope == ServiceScope.All ? [.. MasqueradedCidrs(state, tunnel)] : [];
            if (_peers.GetValueOrDefault(tunnel.Peer) is { } last && ReferenceEquals(last.Tunnel, tunnel)
                && last.Addresses.SequenceEqual(addresses) && last.Masqueraded.SequenceEqual(masqueraded))
                continue;
            var peer = new Peer { Vteps = tunnel.Vteps, PodCidrs = tunnel.PodCidrs, OwnerId = FlowPlan.OwnerIdOf(Tunnel.Id(tunnel.Peer)) };
            plan = Set(plan, OwnerOf(tunnel.Peer), FlowsOf(_peers[tunnel.Peer] = new PlannedPeer(tunnel, peer, addresses, masqueraded)));
        }
        return plan;
    }

    private IEnumerable<Flow> FlowsOf(PlannedPeer planned)
    {
        var (tunnel, peer, addresses, masqueraded) = planned;
        var cookie = new Cookie(FlowKind.Peer, peer.OwnerId);
        return
        [
            .. addresses.Select(address => NodePortFlows.ForAddress(network, address, peer, nodePortCidrs, cookie)),
            .. NodePortFlows.ForHostPorts(tunnel.HostPorts ?? [], peer, cookie),
            // An upgraded peer may relay before this node has read that it is upgraded.
            .. tunnel.Key is null ? RelayFlows.ForPeer(network, peer) : [],
            .. masqueraded.Select(pods => HostServiceFlows.MasqueradeTo(pods, cookie)),
        ];
    }

    private Plan PlanLocalPolicy(Plan plan, uint id, NodeState state)
    {
        if (state.Services.Find(id) is not { ExternalPolicy: TrafficPolicy.Local, NodePort: not 0 } frontend)
            return _localFrontends.Remove(id) ? plan.Remove(Owner()) : plan;
        _localFrontends.Add(id);
        _finder ??= new PeerFinder(_peers.Values, state.Prefixes);
        return Set(plan, Owner(), NodePortFlows.ForLocalPolicy(frontend, _finder.Find, _cookie));

        PersistenceId Owner() => new(FrontendPlan.Kind, $"{id}/peers");
    }

    private sealed record PlannedPeer(TunnelEvent.TunnelOpened Tunnel, Peer Peer, IpAddress[] Addresses, Cidr[] Masqueraded);

    /// <summary>Finds the peer that has an address, as its own or as a pod's.</summary>
    private sealed class PeerFinder
    {
        private readonly Dictionary<Cidr, Peer> _byCidr = [];
        private readonly int[] _prefixLengths;

        public PeerFinder(IEnumerable<PlannedPeer> peers, RoutedPrefixes prefixes)
        {
            foreach (var (tunnel, peer, addresses, _) in peers)
            {
                foreach (var cidr in tunnel.PodCidrs.Concat(prefixes.ForNode(tunnel.Peer)).Concat(addresses.Select(a => new Cidr(a, a.Width))))
                    _byCidr[cidr] = peer;
            }
            _prefixLengths = [.. _byCidr.Keys.Select(cidr => cidr.PrefixLength).Distinct().OrderDescending()];
        }

        public Peer? Find(IpAddress address) => _prefixLengths.Where(length => length <= address.Width)
            .Select(length => _byCidr.GetValueOrDefault(new Cidr(address, length))).FirstOrDefault(peer => peer is not null);
    }
}
