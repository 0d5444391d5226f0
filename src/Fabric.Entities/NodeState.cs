using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>
/// The node's desired state, computed by applying the journal's events in order. Reconcilers read nothing else. Stopping at an earlier event gives
/// the state at that time.
/// </summary>
/// <param name="Ordering">The journal position of the last applied event.</param>
/// <param name="Observed">For each stream that is copied into the journal, the sequence number of its last copied event.</param>
public sealed record NodeState(
    long Ordering,
    Hlc Hlc,
    ImmutableSortedDictionary<AttachmentId, PortState> Ports,
    ImmutableSortedDictionary<PersistenceId, AddressPool.State> Pools,
    Bridge.State Bridge,
    ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> Tunnels,
    FlowRecorder.State Flows,
    ImmutableSortedDictionary<PersistenceId, long> Observed,
    ImmutableArray<Cidr> PodCidrs,
    NodeEvent.RemovedFromCluster? Removal,
    bool IsDrained,
    NodeEvent.AgentStarted? Agent)
{
    /// <summary>The virtual networks that this node takes part in.</summary>
    public ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined> Networks
    {
        get;
        // Snapshots of older versions lack this property.
        init => field = value ?? ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined>.Empty;
    } = ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined>.Empty;

    /// <summary>Networks in which this node may have lost its address blocks, because it was removed from the cluster after joining them.</summary>
    [JsonPropertyName("doubtfulNetworks")]
    public ImmutableSortedSet<NetworkName> UnconfirmedNetworks
    {
        get;
        init => field = value ?? [];
    } = [];

    /// <summary>The tunnels to peers in virtual networks, by their streams.</summary>
    public ImmutableSortedDictionary<PersistenceId, TunnelEvent.TunnelOpened> NetworkTunnels
    {
        get;
        init => field = value ?? ImmutableSortedDictionary<PersistenceId, TunnelEvent.TunnelOpened>.Empty;
    } = ImmutableSortedDictionary<PersistenceId, TunnelEvent.TunnelOpened>.Empty;

    /// <summary>The features' parts of the state, in the order of their installation.</summary>
    internal ImmutableArray<IStateSlice> Slices { get; private init; } = [.. InstalledFeatures.Of<IStateSlice>()];

    /// <summary>Null if the bridge's flows are not known to differ from the programmed ones.</summary>
    public FlowDrift? Drift { get; init; }

    /// <summary>Null if no installed feature provides it.</summary>
    [JsonIgnore]
    public IServiceProxyState? ServiceProxy => Slices.OfType<IServiceProxyState>().FirstOrDefault();

    /// <summary>The clients whose connections to Services the bridge translates. kube-proxy serves the others.</summary>
    [JsonIgnore]
    public ServiceScope ProxyScope => ServiceProxy?.Scope ?? ServiceScope.Off;

    /// <inheritdoc cref="ServiceProxy"/>
    [JsonIgnore]
    public IEgressIpState? EgressIps => Slices.OfType<IEgressIpState>().FirstOrDefault();

    [JsonIgnore]
    public RoutedPrefixes Prefixes => s_prefixSlice < 0 ? RoutedPrefixes.Empty : ((IRoutedPrefixSource)Slices[s_prefixSlice]).Prefixes;

    /// <summary>The pod address ranges that are routed to this node in addition to its pod CIDRs.</summary>
    [JsonIgnore]
    public ImmutableSortedSet<Cidr> LocalPrefixes => Agent is { } agent ? Prefixes.ForNode(agent.Node) : [];

    // Looked up once, because several planners read the prefixes after each event.
    private static readonly int s_prefixSlice = InstalledFeatures.Of<IStateSlice>().ToList().FindIndex(slice => slice is IRoutedPrefixSource);

    private static readonly AddressPool PoolEntity = new();
    private static readonly Bridge BridgeEntity = new();
    private static readonly FlowRecorder FlowEntity = new();

    public static NodeState Initial { get; } = new(
        0, default,
        ImmutableSortedDictionary<AttachmentId, PortState>.Empty,
        ImmutableSortedDictionary<PersistenceId, AddressPool.State>.Empty,
        BridgeEntity.Initial,
        ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened>.Empty,
        FlowEntity.Initial,
        ImmutableSortedDictionary<PersistenceId, long>.Empty,
        [],
        null,
        false,
        null);

    /// <summary>A feature's part of the state.</summary>
    public T Slice<T>()
        where T : IStateSlice => (T)Slice(typeof(T));

    /// <inheritdoc cref="Slice{T}"/>
    public IStateSlice Slice(Type type) => Slices[IndexOf(type)];

    /// <summary>This state with one feature's part replaced.</summary>
    public NodeState With(IStateSlice slice) =>
        IndexOf(slice.GetType()) is var index && ReferenceEquals(Slices[index], slice) ? this : this with { Slices = Slices.SetItem(index, slice) };

    /// <summary>Whether an address of the default network is in this node's pod CIDRs or routed prefixes.</summary>
    public bool IsRoutedLocally(IpAddress address) =>
        PodCidrs.Any(cidr => cidr.Contains(address)) || Prefixes.Find(address) is { } route && route.Node == Agent?.Node;

    /// <summary>Whether an address is in one of the additional pod address ranges, but not currently routed to any node.</summary>
    public bool IsUnrouted(IpAddress address) => Bridge.Configured?.RoutedCidrs?.Any(cidr => cidr.Contains(address)) == true && Prefixes.Find(address) is null;

    /// <summary>The tunnel to the peer that an address of the default network is routed to; null if there is none.</summary>
    public TunnelEvent.TunnelOpened? PeerOf(IpAddress address) => Prefixes.Find(address) is { } route
        ? Tunnels.GetValueOrDefault(route.Node)
        : Tunnels.Values.FirstOrDefault(tunnel => tunnel.PodCidrs.Any(cidr => cidr.Contains(address)));

    /// <summary>The conntrack zone of a port's network; null if the node has left the network.</summary>
    public int? ZoneOf(PortState port, BridgeEvent.BridgeConfigured bridge) => port.Request?.Virtual is { } v
        ? Networks.GetValueOrDefault(v.Network)?.ConntrackZone
        : bridge.ConntrackZone;

    /// <summary>Attachments that other nodes can't reach, because this node no longer owns the block of their address.</summary>
    [JsonIgnore]
    public ImmutableArray<StrandedAttachment> StrandedAttachments => FindStranded(PodCidrs);

    /// <summary>
    /// The attachments that would be stranded if <paramref name="cidrs"/> were this node's blocks on the default network. While it has no blocks
    /// there, none is stranded: the blocks are not known yet.
    /// </summary>
    public ImmutableArray<StrandedAttachment> FindStranded(ImmutableArray<Cidr> cidrs) =>
        [.. Ports.Where(p => IsStranded(p.Value, cidrs)).Select(p => new StrandedAttachment(p.Key, p.Value.Request?.Pod))];

    /// <summary>The block that an address came from; null if that is its pool's first.</summary>
    internal PoolBlock? AddedBlockOf(PortEvent.AddressAssigned assigned) =>
        PoolAt(assigned.Pool).ExtraBlocks.FirstOrDefault(block => block.Cidr.Contains(assigned.Address.Address));

    private bool IsStranded(PortState port, ImmutableArray<Cidr> cidrs)
    {
        var claimed = ImmutableArray<IpAddress>.Empty;
        if (port.Request?.Virtual is { } v)
            (cidrs, claimed) = (Networks.GetValueOrDefault(v.Network)?.Blocks ?? [], v.Claimed);
        return !cidrs.IsEmpty && port.Assigned.Values.Where(a => AddedBlockOf(a) is null).Select(a => a.Address.Address)
            .Any(a => !cidrs.Any(c => c.Contains(a)) && !claimed.Contains(a));
    }

    /// <summary>When a port's Pod was created, at the latest. It tells the pods of two namespaces with one name apart, without the API server.</summary>
    public DateTimeOffset? PodCreationOf(PortState port) => port.Request?.PodCreated ?? Agent?.DatesPodsSince;

    /// <summary>Applies one event of the node's journal. It accepts every event and validates nothing.</summary>
    public NodeState Apply(EventEnvelope envelope, IEvent e)
    {
        var next = e switch
        {
            PortEvent port => ApplyPort(envelope.Stream, port),
            PoolEvent.PoolClosed when PoolAt(envelope.Stream).Subnet is null => this with
            {
                Pools = Pools.SetItem(envelope.Stream, PoolEntity.Evolve(PoolAt(envelope.Stream), e)),
                PodCidrs = [],
            },
            PoolEvent => this with { Pools = Pools.SetItem(envelope.Stream, PoolEntity.Evolve(PoolAt(envelope.Stream), e)) },
            BridgeEvent => this with { Bridge = BridgeEntity.Evolve(Bridge, e) },
            TunnelEvent.TunnelOpened { Network: not null } opened => this with
            {
                NetworkTunnels = NetworkTunnels.SetItem(envelope.Stream, opened),
            },
            TunnelEvent.TunnelClosed { Network: not null } => this with { NetworkTunnels = NetworkTunnels.Remove(envelope.Stream) },
            NetworkEvent.NetworkJoined joined => this with
            {
                Networks = Networks.SetItem(joined.Network, joined),
                UnconfirmedNetworks = UnconfirmedNetworks.Remove(joined.Network),
            },
            NetworkEvent.NetworkLeft left => this with
            {
                Networks = Networks.Remove(left.Network),
                UnconfirmedNetworks = UnconfirmedNetworks.Remove(left.Network),
            },
            TunnelEvent.TunnelOpened opened => this with { Tunnels = Tunnels.SetItem(opened.Peer, opened) },
            TunnelEvent.TunnelClosed closed => this with { Tunnels = Tunnels.Remove(closed.Peer) },
            FlowEvent.DriftFound found => this with
            {
                Drift = found.Repaired || found.FoundCount + found.MissingCount == 0 ? null : new FlowDrift(envelope.WallTime, found),
            },
            FlowEvent => this with { Flows = FlowEntity.Evolve(Flows, e) },
            IObservedEvent observed => this with { Observed = Observed.SetItem(observed.Source, observed.SequenceNr) },
            NodeEvent.PodCidrsAdopted adopted => this with { PodCidrs = adopted.Cidrs },
            NodeEvent.PodCidrsWithdrawn => this with { PodCidrs = [] },
            NodeEvent.RemovedFromCluster removed => this with { Removal = removed, UnconfirmedNetworks = [.. Networks.Keys] },
            NodeEvent.RejoinedCluster => this with { Removal = null },
            NodeEvent.DrainChanged drain => this with { IsDrained = drain.IsDrained },
            NodeEvent.AgentStarted started => this with { Agent = started },
            _ => this,
        };
        foreach (var slice in Slices)
            next = next.With(slice.Apply(e));
        return next with { Ordering = envelope.Ordering, Hlc = envelope.Hlc };
    }

    private int IndexOf(Type slice)
    {
        for (var index = 0; index < Slices.Length; index++)
        {
            if (Slices[index].GetType() == slice)
                return index;
        }
        throw new InvalidOperationException($"{slice.Name} is not installed: add its feature to the program's list");
    }

    private NodeState ApplyPort(PersistenceId stream, PortEvent e)
    {
        // The stream's key is the attachment: port/CONTAINER/IFNAME.
        var attachment = AttachmentId.Parse(stream.Key);
        var port = Ports.GetValueOrDefault(attachment, PortState.Absent).Apply(e);
        return this with
        {
            Ports = port.Stage == PortStage.Absent ? Ports.Remove(attachment) : Ports.SetItem(attachment, port),
        };
    }

    private AddressPool.State PoolAt(PersistenceId pool) => Pools.GetValueOrDefault(pool) ?? PoolEntity.Initial;
}
