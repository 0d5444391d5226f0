global using Plan = System.Collections.Immutable.ImmutableSortedDictionary<
    Fabric.Messages.PersistenceId, System.Collections.Immutable.ImmutableArray<Fabric.Datapath.Reconcile.PlannedFlow>>;
using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Computes a plan: the desired flows for a node's state, grouped by owner (a port, tunnel or other entity). Each plan reuses what has not changed since
/// the last one.
/// </summary>
/// <remarks>
/// Each attachment takes several reconciliation passes. Most of them find nothing changed, and get the same plan object. If one port among hundreds has
/// changed, each of the others costs one comparison. Not thread-safe; lives on the event loop.
/// </remarks>
public sealed class FlowPlan(IEnumerable<IFlowSource> sources)
{
    /// <summary>The owner kind of the flows for routed prefixes (pod addresses outside a node's pod CIDRs).</summary>
    public const string PrefixesKind = "prefixes";

    internal const string NetworkKind = "network";

    private readonly Dictionary<AttachmentId, (PortEvent.AttachmentRequested Request, PersistenceId Owner)> _ports = [];
    private readonly Dictionary<NodeName, (TunnelEvent.TunnelOpened Tunnel, PersistenceId Owner)> _tunnels = [];
    private Plan _plan = Plan.Empty;
    private ImmutableSortedDictionary<AttachmentId, PortState>? _portsSeen;
    private ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened>? _tunnelsSeen;
    private readonly Dictionary<PersistenceId, (TunnelEvent.TunnelOpened Tunnel, NetworkParameters Network)> _networkTunnels = [];
    private readonly Dictionary<NetworkName, (NetworkEvent.NetworkJoined Joined, NetworkParameters Parameters)> _networks = [];
    private ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined>? _networksSeen;
    private ImmutableSortedDictionary<PersistenceId, TunnelEvent.TunnelOpened>? _networkTunnelsSeen;
    private NetworkParameters? _network;
    private (BridgeEvent.BridgeConfigured? Bridge, bool HasMeters) _lastReset;

    public ImmutableArray<IFlowSource> Sources { get; } = [.. sources];

    /// <summary>Whether features may use meters. The reconciler sets it.</summary>
    public bool HasMeters { get; set; }

    internal IEnumerable<IRefusalSource> RefusalSources => Sources.OfType<IRefusalSource>();

    /// <summary>
    /// The ports whose flows must be removed, because Open vSwitch refused policy flows that protect their pods. Deletions succeed even in a full table, so
    /// this always isolates the pod.
    /// </summary>
    internal IEnumerable<PersistenceId> PortsBlockedBy(IEnumerable<RefusedPart> parts) =>
        parts.SelectMany(part => RefusalSources.SelectMany(source => source.UnprotectedAttachments(part))).Distinct().Select(Port.Id);

    /// <summary>Whether the owner's flows enforce network policies.</summary>
    internal bool IsFilter(PersistenceId owner) => RefusalSources.Any(source => source.IsFilter(owner));

    /// <summary>The desired flows by owner. An owner whose input is unchanged since the last call keeps the same array instance.</summary>
    public Plan Compute(NodeState state)
    {
        if (state.Bridge.Configured is not { } bridge)
            return Plan.Empty;
        if (!ReferenceEquals(bridge, _lastReset.Bridge) || HasMeters != _lastReset.HasMeters || Sources.Any(source => source.IsOutdated(state)))
            Reset(bridge, state);
        if (!ReferenceEquals(state.Networks, _networksSeen))
            PlanNetworks(bridge, state.Networks);
        if (!ReferenceEquals(state.Tunnels, _tunnelsSeen))
            PlanTunnels(state.Tunnels);
        if (!ReferenceEquals(state.NetworkTunnels, _networkTunnelsSeen))
            PlanNetworkTunnels(state.NetworkTunnels);
        if (!ReferenceEquals(state.Ports, _portsSeen))
            PlanPorts(state.Ports);
        foreach (var source in Sources)
            _plan = source.Update(_plan, state);
        return _plan;
    }

    // Discards the plan and its caches, because all flows depend on the bridge's parameters.
    private void Reset(BridgeEvent.BridgeConfigured bridge, NodeState state)
    {
        _lastReset = (bridge, HasMeters);
        _network = NetworkOf(bridge);
        foreach (var source in Sources)
            source.Start(state, _network, HasMeters);
        _ports.Clear();
        _tunnels.Clear();
        _networks.Clear();
        _networkTunnels.Clear();
        _portsSeen = null;
        _tunnelsSeen = null;
        _networksSeen = null;
        _networkTunnelsSeen = null;
        _plan = Plan.Empty.SetItem(
            Fabric.Entities.Bridge.Id(bridge.Bridge), ToPlannedFlows([.. BridgeFlows.For(_network), .. GatewayFlows.For(_network)]));
    }

    private void PlanNetworks(
        BridgeEvent.BridgeConfigured bridge, ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined> networks)
    {
        foreach (var name in _networks.Keys.Where(n => !ReferenceEquals(networks.GetValueOrDefault(n), _networks[n].Joined)).ToArray())
            RemoveNetwork(name);
        foreach (var joined in networks.Values.Where(n => !_networks.ContainsKey(n.Network)))
        {
            var owner = OwnerOf(joined.Network);
            var parameters = NetworkOf(bridge, joined, OwnerIdOf(owner));
            _networks[joined.Network] = (joined, parameters);
            _plan = _plan.SetItem(owner, ToPlannedFlows(
                [.. BridgeFlows.ForExtraNetwork(parameters), .. RouterFlows.For(parameters), .. UplinkFlows.For(parameters), .. TransitFlows.For(parameters)]));
        }
        _networksSeen = networks;
        _networkTunnelsSeen = null;
        _portsSeen = null;
    }

    /// <summary>Takes a network out of the plan, with its pods: all of them depend on its parameters.</summary>
    private void RemoveNetwork(NetworkName name)
    {
        _networks.Remove(name);
        var plan = _plan.ToBuilder();
        plan.Remove(OwnerOf(name));
        foreach (var port in _ports.Where(p => p.Value.Request.Virtual?.Network == name).Select(p => p.Key).ToArray())
        {
            _ports.Remove(port, out var removed);
            plan.Remove(removed.Owner);
        }
        _plan = plan.ToImmutable();
    }

    /// <summary>The owner of a virtual network's own flows.</summary>
    public static PersistenceId OwnerOf(NetworkName network) => new(NetworkKind, network.Value);

    private void PlanTunnels(ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> tunnels)
    {
        var plan = _plan.ToBuilder();
        foreach (var (peer, tunnel) in tunnels)
        {
            if (_tunnels.TryGetValue(peer, out var cached) && ReferenceEquals(cached.Tunnel, tunnel))
                continue;
            var owner = Tunnel.Id(peer);
            _tunnels[peer] = (tunnel, owner);
            plan[owner] = ToPlannedFlows(PeerFlows.For(_network!,
                new Peer { Vteps = tunnel.Vteps, PodCidrs = tunnel.PodCidrs, Key = tunnel.Key, VtepMacs = tunnel.VtepMacs, OwnerId = OwnerIdOf(owner) }));
        }
        if (_tunnels.Count > tunnels.Count)
        {
            foreach (var peer in _tunnels.Keys.Where(p => !tunnels.ContainsKey(p)).ToArray())
            {
                _tunnels.Remove(peer, out var removed);
                plan.Remove(removed.Owner);
            }
        }
        _plan = plan.ToImmutable();
        _tunnelsSeen = tunnels;
    }

    /// <summary>Plans the flows of peers in virtual networks. A known peer gets none unless this node has joined its network or routes to it.</summary>
    private void PlanNetworkTunnels(ImmutableSortedDictionary<PersistenceId, TunnelEvent.TunnelOpened> tunnels)
    {
        var plan = _plan.ToBuilder();
        foreach (var removed in _networkTunnels.Keys.Where(t => !(tunnels.TryGetValue(t, out var tunnel) && NetworkOf(tunnel) is not null)).ToArray())
        {
            _networkTunnels.Remove(removed);
            plan.Remove(removed);
        }
        foreach (var (owner, tunnel) in tunnels)
        {
            if (NetworkOf(tunnel) is not { } network
                || _networkTunnels.TryGetValue(owner, out var cached) && ReferenceEquals(cached.Tunnel, tunnel) && cached.Network == network)
                continue;
            _networkTunnels[owner] = (tunnel, network);
            var peer = new Peer { Vteps = tunnel.Vteps, PodCidrs = tunnel.PodCidrs, OwnerId = OwnerIdOf(owner) };
            plan[owner] = ToPlannedFlows(
                [.. PeerFlows.For(network, peer), .. UplinkFlows.ForPeer(network, peer), .. TransitFlows.ForPeer(network, peer, tunnel.Peer)]);
        }
        _plan = plan.ToImmutable();
        _networkTunnelsSeen = tunnels;
    }

    /// <summary>The parameters of a tunnel's network; null unless this node has joined the network or routes to it.</summary>
    private NetworkParameters? NetworkOf(TunnelEvent.TunnelOpened tunnel)
    {
        if (_networks.TryGetValue(tunnel.Network!.Value, out var joined))
            return joined.Parameters;
        if (tunnel.RoutedVni is not { } vni)
            return null;
        if (_networks.Values.FirstOrDefault(n => n.Joined.IsRouted).Parameters is not { } routed)
            return null;
        return routed with { Vni = vni, ClusterCidrs = [], RouterAddresses = [], Uplink = null, TransitPods = [], OwnerId = 0 };
    }

    private void PlanPorts(ImmutableSortedDictionary<AttachmentId, PortState> ports)
    {
        var plan = _plan.ToBuilder();
        var desiredCount = 0;
        foreach (var (attachment, port) in ports)
        {
            if (!port.IsDesired || NetworkOf(port) is not { } network)
                continue;
            desiredCount++;
            // Once the addresses are known, the flows depend on the request alone.
            if (_ports.TryGetValue(attachment, out var cached) && ReferenceEquals(cached.Request, port.Request))
                continue;
            var owner = Port.Id(attachment);
            _ports[attachment] = (port.Request!, owner);
            var pod = new PodEndpoint
            {
                Port = port.OfPort!.Value,
                Mac = port.Request!.Mac,
                Addresses = [.. port.Addresses.Select(a => a.Address)],
                Meter = MeterReconciler.MeterOf(port)?.Id,
                OwnerId = OwnerIdOf(owner),
            };
            plan[owner] = ToPlannedFlows([.. PodFlows.For(network, pod), .. UplinkFlows.ForPod(network, pod), .. TransitFlows.ForPod(network, pod),
                .. ReferenceEquals(network, _network) ? Sources.SelectMany(source => source.ForPod(network, pod)) : []]);
        }
        if (_ports.Count > desiredCount)
        {
            foreach (var attachment in _ports.Keys.Where(
                         a => !(ports.TryGetValue(a, out var port) && port.IsDesired && NetworkOf(port) is not null)).ToArray())
            {
                _ports.Remove(attachment, out var removed);
                plan.Remove(removed.Owner);
            }
        }
        _plan = plan.ToImmutable();
        _portsSeen = ports;
    }

    private NetworkParameters? NetworkOf(PortState port) =>
        port.Request?.Virtual is { } v ? _networks.GetValueOrDefault(v.Network).Parameters : _network;

    private static ImmutableArray<PlannedFlow> ToPlannedFlows(IEnumerable<Flow> flows) => [.. flows.Select(PlannedFlow.Of)];

    public static ulong OwnerIdOf(PersistenceId id) => (ulong)CookieCause.Of(id).Id;

    /// <summary>
    /// A virtual network's parameters. It shares only the tunnel port, the overlay's UDP port and this node's VTEPs with the default network.
    /// </summary>
    private static NetworkParameters NetworkOf(
        BridgeEvent.BridgeConfigured bridge, NetworkEvent.NetworkJoined joined, ulong ownerId) => new()
    {
        VirtualMac = VirtualMac.Value,
        Vni = joined.Vni,
        ConntrackZone = (ushort)joined.ConntrackZone,
        ClusterCidrs = [.. joined.Subnets.Select(s => s.Cidr)],
        TunnelPort = bridge.TunnelOfPort,
        OverlayUdpPort = (ushort)bridge.OverlayPort,
        LocalVteps = bridge.Vteps,
        TunnelEndpoints = TunnelPortSpec.EndpointsOf(bridge),
        SetsTunnelSource = bridge.SetsTunnelSource,
        OwnerId = ownerId,
        IsRouted = joined.IsRouted,
        TransitPods = joined.Transits ?? [],
        RouterAddresses = joined.IsRouted ? [.. joined.Subnets.Select(s => s.Gateway)] : [],
        Uplink = joined.Uplink is not { } uplink ? null : new Uplink
        {
            Port = uplink.OfPort,
            VlanId = uplink.VlanId,
            ExternalCidrs = [.. joined.Subnets.SelectMany(s => s.Excluded.Append(new Cidr(s.Gateway, s.Gateway.Width))).Distinct()],
            Blocks = joined.Blocks,
        },
    };

    /// <summary>The default network.</summary>
    public static NetworkParameters NetworkOf(BridgeEvent.BridgeConfigured bridge) => new()
    {
        VirtualMac = VirtualMac.Value,
        Vni = bridge.Vni,
        ConntrackZone = (ushort)bridge.ConntrackZone,
        ClusterCidrs = bridge.ClusterCidrs,
        TunnelPort = bridge.TunnelOfPort,
        OverlayUdpPort = (ushort)bridge.OverlayPort,
        LocalVteps = bridge.Vteps,
        TunnelEndpoints = TunnelPortSpec.EndpointsOf(bridge),
        SetsTunnelSource = bridge.SetsTunnelSource,
        IsUserspace = !DatapathTypes.IsKernel(bridge.DatapathType),
        Gateway = new GatewayEndpoint
        {
            Port = bridge.GatewayOfPort, Mac = bridge.GatewayMac, PodCidrs = bridge.PodCidrs,
        },
        OwnerId = OwnerIdOf(Fabric.Entities.Bridge.Id(bridge.Bridge)),
    };
}
