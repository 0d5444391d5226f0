using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.DomainNames;
using Fabric.Entities;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Fabric.Services;

namespace Fabric.FlowRecords.Agent;

/// <summary>An immutable snapshot of the node's state, taken on the event loop.</summary>
internal sealed record NodeSnapshot(NodeState State, ImmutableDictionary<(NetworkName? Network, IpAddress Address), TrafficEnd> Pods, AuditedPolicies Audited)
{
    /// <summary>The node's pods as policies see them; none while policies are off.</summary>
    public ImmutableArray<PodInfo> PolicyPods { get; init; } = [];

    public DnsState Dns { get; init; } = DnsState.Empty;
}

/// <summary>Turns the datapath's aggregated connection counts into flow records, using only this node's local state. One thread at a time.</summary>
/// <remarks>
/// A connection to a Service has up to three conntrack entries on a node. The one that translates it has both the Service and the endpoint, so it
/// becomes the record, and the others are skipped.
/// </remarks>
/// <param name="notMasqueraded">Destinations for which a pod keeps its own source address.</param>
internal sealed class FlowResolver(NodeName node, ImmutableArray<Cidr> notMasqueraded)
{
    // Masks for ct_mark.
    private static readonly uint s_fromGateway = 1u << ConntrackLayout.FromGateway.Offset, s_toService = 1u << ServiceLayout.CtToService.Offset;
    private static readonly uint s_relayed = 1u << ServiceLayout.CtRelayed.Offset;

    /// <summary>Longer than the interval between two conntrack dumps of a long-lived connection.</summary>
    private static readonly TimeSpan s_natEntryLifetime = TimeSpan.FromMinutes(5);

    private readonly FrontendIndex _frontends = new();
    private readonly FlowVerdicts _verdicts = new();
    private readonly Dictionary<(IpAddress, byte, ushort), DateTimeOffset> _translatedByHost = [];

    /// <summary>Connections that the host translates to a pod, as the bridge sees them. Only the host's entry has the dialled address.</summary>
    private readonly Dictionary<ConnectionTuple, DateTimeOffset> _forwardedByHost = [];

    private readonly DialledAddresses _dialled = new();
    private NodeSnapshot _snapshot = new(NodeState.Initial, ImmutableDictionary<(NetworkName?, IpAddress), TrafficEnd>.Empty, AuditedPolicies.None);
    private AddressMap _addresses = AddressMap.Of(NodeState.Initial, null);

    public IEnumerable<TrafficRecord> Resolve(IReadOnlyDictionary<ConnectionKey, ConnectionSum> sums, NodeSnapshot snapshot)
    {
        if (snapshot.State.Bridge.Configured is not { } bridge)
            yield break;
        (_snapshot, _addresses) = (snapshot, AddressMap.Of(snapshot.State, _addresses));
        _frontends.Update(snapshot.State.Services);
        _verdicts.Update(snapshot.State, snapshot.Audited, snapshot.Dns);
        // The host's conntrack entries come first, because they decide which others are skipped.
        foreach (var (key, sum) in sums.OrderBy(s => s.Key.Zone != 0))
        {
            var outcomes = key.Outcome is { } outcome ? TrafficOutcomes.Of(outcome, new OutcomeCount(sum.Counts.Connections, sum.First, sum.Last)) : default;
            var counts = key.Outcome is null ? sum.Counts : default;
            var hasNews = sum.Counts != default || sum.Tcp is not null || key.Outcome is not null;
            if (Resolve(key, sum with { Counts = counts }, bridge) is { } flow && hasNews)
                yield return new TrafficRecord(sum.First, sum.Last, node, snapshot.State.Ordering, flow, counts) { Outcomes = outcomes, Tcp = sum.Tcp };
        }
    }

    /// <summary>
    /// Whether a flow has turned out to be only a connection's first leg, from a pod to the host's DNAT, as for another proxy's Service. The host's
    /// entry for it may be read after the bridge's.
    /// </summary>
    public bool IsTranslatedByHost(TrafficFlow flow) => flow.Verdict != TrafficVerdict.Denied && (flow.Service is null || !flow.HasEndpoint)
        && IsLocalPod(flow.Source) && _translatedByHost.ContainsKey((flow.Target.Address, flow.Protocol, flow.Port));

    /// <summary>
    /// Removes what the host's conntrack entries already count. Of a leg from a pod to the host, only the failed attempts remain, which got no endpoint.
    /// </summary>
    /// <returns>Null if nothing remains.</returns>
    public TrafficRecord? WithoutTranslated(TrafficRecord record)
    {
        // The same client may enter at this node and at others, whose connections never pass this host.
        if (record.Flow.IsRelayed)
            return record with { Flow = record.Flow with { IsRelayed = false } };
        if (record.Flow is { Service: null, Verdict: not TrafficVerdict.Denied } flow && _forwardedByHost.ContainsKey(TupleOf(flow)))
            return null;
        if (record.Flow.Lookup is not null || !IsTranslatedByHost(record.Flow))
            return record;
        return record.Outcomes.Failed > 0
            ? record with { Counts = new TrafficCounts(record.Outcomes.FailedToConnect), Outcomes = record.Outcomes with { Established = null } }
            : null;
    }

    /// <summary>Names only the ends and the Service of connections that were not recorded.</summary>
    public TrafficRecord Outline(ConnectionKey key, ConnectionSum sum)
    {
        var isDefault = key.Zone == _snapshot.State.Bridge.Configured?.ConntrackZone || key.Zone is 0 or ServiceLayout.ServiceZone;
        var (from, to) = isDefault ? (null, null) : (NetworkOf(key.Zone, key.Source), NetworkOf(key.Zone, key.Target));
        var service = key.OriginalTarget is var (address, port) ? _frontends.Find(address, key.Protocol, port) : null;
        var flow = new TrafficFlow(Find(from, key.Source), Find(to, key.Target), key.Protocol, key.Port) { Network = to, Service = service };
        return new TrafficRecord(sum.First, sum.Last, node, _snapshot.State.Ordering, flow, sum.Counts);
    }

    public void RemoveExpired(DateTimeOffset now)
    {
        RemoveOld(_translatedByHost);
        RemoveOld(_forwardedByHost);
        _dialled.RemoveOlder(now, s_natEntryLifetime);

        void RemoveOld<T>(Dictionary<T, DateTimeOffset> entries)
            where T : notnull
        {
            foreach (var (key, lastSeen) in entries)
            {
                if ((now - lastSeen).Duration() > s_natEntryLifetime)
                    entries.Remove(key);
            }
        }
    }

    private static ConnectionTuple TupleOf(TrafficFlow flow) => new(flow.Source.Address, flow.Target.Address, flow.Protocol, flow.Port);

    private TrafficFlow? Resolve(ConnectionKey key, ConnectionSum sum, BridgeEvent.BridgeConfigured bridge)
    {
        var isDefault = key.Zone == bridge.ConntrackZone || key.Zone is 0 or ServiceLayout.ServiceZone;
        var (from, to) = isDefault ? (null, null) : (NetworkOf(key.Zone, key.Source), NetworkOf(key.Zone, key.Target));
        if (!isDefault && to is null)
            return null;
        var flow = new TrafficFlow(Find(from, key.Source), Find(to, key.Target), key.Protocol, key.Port) { Network = to };
        if (key.Lookup is { } lookup)
            return flow with { Lookup = lookup };
        if (!ShouldRecord(key, sum, flow))
            return null;
        // A ClusterIP that the node itself has, as for NodeLocal DNSCache, leads to the node and not to the Service.
        var isClusterIp = isDefault && !IsHost(flow.Target) && bridge.ServiceCidrs?.Any(cidr => cidr.Contains(key.Target)) == true;
        flow = flow with
        {
            Service = key.OriginalTarget is not null ? ServiceOf(key)
                : isClusterIp ? _frontends.Find(key.Target, key.Protocol, key.Port)
                : _frontends.Find(key.Frontend),
            TranslatedSource = key.TranslatedSource ?? MasqueradeOf(key, flow, bridge),
            IsRelayed = (key.Mark & s_relayed) != 0,
        };
        flow = flow with { OutboundSource = isDefault && key.DropDirection is null && flow.HasEndpoint ? OutboundSourceOf(flow) : null };
        return WithVerdicts(isDefault && IsLocalPod(flow.Source) ? _verdicts.WithDomain(flow) : flow, key, sum.Counts, from);
    }

    private TrafficService ServiceOf(ConnectionKey key)
    {
        var (address, port) = key.OriginalTarget!.Value;
        var service = _frontends.Find(address, key.Protocol, port);
        return service.Address is null && _dialled.Find(key) is var (dialled, dialledPort) ? service with { Address = dialled, Port = dialledPort } : service;
    }

    private bool ShouldRecord(ConnectionKey key, ConnectionSum sum, TrafficFlow flow)
    {
        if (key.DropDirection is not null || key.Zone == ServiceLayout.ServiceZone)
            return true;
        if (key is { Zone: 0, OriginalTarget: var (address, port) })
        {
            _dialled.Add(key, sum.Last);
            if (IsLocalPod(flow.Source))
                _translatedByHost[(address, key.Protocol, port)] = sum.Last;
            if (flow.Target.Kind != TrafficEndKind.Pod)
                return IsLocalPod(flow.Source) || IsHost(flow.Source) && !ServicePortal.Subnet(key.Target.IsV6).Contains(key.Target);
            if (key.TranslatedSource is not null || !IsLocalPod(flow.Source))
                _forwardedByHost[TupleOf(flow) with { Source = key.TranslatedSource ?? key.Source }] = sum.Last;
            return true;
        }
        // The bridge has the host's connections to the pods of other address pools, and to the other addresses of its own Services.
        if (key.Zone == 0)
            return flow.Source.Kind != TrafficEndKind.Pod && flow.Target.Kind != TrafficEndKind.Pod && !IsServedByBridge(key, flow);
        // The legs from the pod to the host's DNAT, and from there back to the bridge.
        var isHostLeg = IsLocalPod(flow.Source) && ((key.Mark & s_fromGateway) != 0
            || !key.IsUntranslated && _translatedByHost.ContainsKey((key.Target, key.Protocol, key.Port)));
        return (key.Mark & s_toService) == 0 && !isHostLeg
            && (IsLocalPod(flow.Source) || IsLocalPod(flow.Target) || flow.Source.Node == node && (flow.Target.Kind == TrafficEndKind.Pod || IsOfSocket(key)));
    }

    private TrafficFlow? WithVerdicts(TrafficFlow flow, ConnectionKey key, TrafficCounts counts, NetworkName? from)
    {
        // The target's policies see the address after the host's NAT.
        var arriving = key is { Zone: 0, TranslatedSource: { } masqueraded } && !flow.IsPolicyExempt ? flow with { Source = Find(from, masqueraded) } : flow;
        // The source's policies see the dialled address if only the host translates it.
        var leaving = key is { Zone: 0, OriginalTarget: var (address, port) } && !IsKnownFrontend(address, key.Protocol, port)
            ? flow with { Target = Find(from, address), Port = port } : flow;
        flow = flow with
        {
            Egress = Decide(leaving, flow.Source, from, PolicyDirection.Egress),
            Ingress = key.DropDirection == PolicyDirection.Egress ? null : Decide(arriving, flow.Target, flow.Network, PolicyDirection.Ingress),
        };
        if (key.DropDirection is not null || flow.Verdict != TrafficVerdict.Denied)
            return flow;
        // A Service's entry is created before policies see the packet, and a blocked connection keeps its entry. Their dropped packets are recorded instead.
        if (counts.ReplyPackets == 0 && (key.OriginalTarget is not null || counts.Connections == 0))
            return null;
        // The connection was allowed before the policies changed.
        return flow with { Egress = null, Ingress = null };

        TrafficDecision? Decide(TrafficFlow evaluated, TrafficEnd end, NetworkName? network, PolicyDirection direction) =>
            key.DropDirection == direction ? _verdicts.DecideDropped(end, network, direction, TupleOf(evaluated))
            : IsLocalPod(end) && !evaluated.IsPolicyExempt ? _verdicts.DecideAllowed(end, network, direction, TupleOf(evaluated)) : null;
    }

    /// <summary>The client's address after the bridge's SNAT, if any.</summary>
    /// <remarks>It masquerades an external client towards a node that still runs an earlier release. Beside kube-proxy, the host's entry shows that.</remarks>
    private IpAddress? MasqueradeOf(ConnectionKey key, TrafficFlow flow, BridgeEvent.BridgeConfigured bridge)
    {
        if (key.Zone != ServiceLayout.ServiceZone || flow.Source.Node == node || flow.Target is not { Kind: TrafficEndKind.Pod, Node: { } server })
            return null;
        var acceptsRelays = _snapshot.State.Tunnels.GetValueOrDefault(server)?.AcceptsRelays == true;
        var external = new ServiceConnection(ServiceClient.External, DialledAddress.ExternalAddress);
        return ServiceRouting.SourceOf(TrafficPolicy.Cluster, external, isLocal: server == node, acceptsRelays) == SeenSource.EntryGateway
            ? bridge.PodCidrs.Where(cidr => cidr.IsV6 == key.Source.IsV6).Select(cidr => (IpAddress?)GatewayEndpoint.GatewayOf(cidr)).FirstOrDefault() : null;
    }

    private IpAddress? OutboundSourceOf(TrafficFlow flow) =>
        IsLocalPod(flow.Source) && flow.Target is { Kind: TrafficEndKind.External, Address: var target } && !notMasqueraded.Any(cidr => cidr.Contains(target))
            ? _snapshot.State.EgressIps?.AddressOf(flow.Source.ToString(), target.IsV6) : null;

    private TrafficEnd Find(NetworkName? network, IpAddress address) =>
        _snapshot.Pods.GetValueOrDefault((network, address)) ?? _addresses.Find(network, address);

    private static bool IsOfSocket(ConnectionKey key) => key.Outcome is { } outcome && TrafficOutcomes.IsFromSocket(outcome);

    private bool IsServedByBridge(ConnectionKey key, TrafficFlow flow) => _snapshot.State.ProxyScope == ServiceScope.All
        && flow.Target.Kind == TrafficEndKind.External && IsKnownFrontend(key.Target, key.Protocol, key.Port);

    private bool IsKnownFrontend(IpAddress address, byte protocol, ushort port) => _frontends.Find(address, protocol, port).Name is not null;

    private bool IsHost(TrafficEnd end) => end.Kind == TrafficEndKind.Node && end.Node == node;

    private bool IsLocalPod(TrafficEnd end) => end.Kind == TrafficEndKind.Pod && end.Node == node;

    /// <summary>Finds an address's virtual network. Routed networks share a zone, and have no address in common.</summary>
    /// <returns>Null if no network of this node has the zone.</returns>
    private NetworkName? NetworkOf(ushort zone, IpAddress address) => _snapshot.State.Networks.Values.Where(n => n.ConntrackZone == zone)
        .OrderByDescending(n => n.Subnets.Any(s => s.Cidr.Contains(address))).FirstOrDefault()?.Network;
}
