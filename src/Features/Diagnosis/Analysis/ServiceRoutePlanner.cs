using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>Follows a client through a Service to its endpoints, by the rules that kube-proxy and Fabric's proxy have in common.</summary>
/// <param name="entry">The node that gets the connections, if that is not each client's own.</param>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class ServiceRoutePlanner(EvidenceSource source, ConnectionQuery connection, ServiceTimeline timeline, NodeName? entry)
{
    public const int MaxPorts = 8;

    private readonly Dictionary<IpAddress, List<KnownNode>> _owners = [];
    private readonly Dictionary<NodeName, ServiceScope> _scopes = [];
    private readonly ServiceFindings _findings = new(timeline);

    /// <summary>Whether the queried address is a node's rather than one of the Service's own.</summary>
    private bool IsNodePort =>
        connection.Target.Address is { } named && !timeline.Versions.Any(v => v.Service.Addresses.Any(frontend => frontend.Address == named));

    public static IpAddress? ExternalAddressOf(ServiceTimeline timeline, IpAddress client) => timeline.Versions[^1].Service.Addresses
        .Where(frontend => frontend.Kind != ServiceAddressKind.Cluster && frontend.Address.IsV6 == client.IsV6)
        .Select(frontend => (IpAddress?)frontend.Address).FirstOrDefault();

    /// <summary>The ports to diagnose: the one in the query, else those that clients have used, else the Service's.</summary>
    public IEnumerable<(PacketProtocol Protocol, ushort Port)> PortsOf(List<Attempt> attempts)
    {
        var service = timeline.Versions[^1].Service;
        var servicePorts = service.Ports.Select(port => (Protocol: (PacketProtocol)port.Protocol, Port: NumberOf(port)))
            .Where(MatchesQuery).OrderBy(p => p.Protocol).ToList();
        var byPort = attempts.Where(attempt => service.Addresses.IsEmpty || TargetsService(attempt.Flow)).OrderBy(attempt => attempt.IsSuccess)
            .ToLookup(attempt => (attempt.Protocol, Port: attempt.RequestedPort), attempt => attempt.Time);
        // Ignore a port that the Service lacks if the clients later switched to a valid one.
        var switched = servicePorts.Where(byPort.Contains).Select(port => byPort[port].Min()).DefaultIfEmpty().Max();
        var used = byPort.Where(times => MatchesQuery(times.Key) && (servicePorts.Contains(times.Key) || switched - times.Max() < Attempt.Tolerance))
            .Select(times => times.Key).ToList();
        if (used.FindAll(port => port.Port == connection.Port) is [_, ..] observed)
            return observed;
        if (connection.Port is { } named)
            return [servicePorts.Find(port => port.Port == named) is { Port: > 0 } match ? match : (connection.Protocol ?? PacketProtocol.Tcp, named)];
        return (used.Count > 0 ? used : servicePorts).Take(MaxPorts).DefaultIfEmpty((connection.Protocol ?? PacketProtocol.Icmp, (ushort)0));

        bool MatchesQuery((PacketProtocol Protocol, ushort Port) port) => port.Port > 0 && port.Protocol == (connection.Protocol ?? port.Protocol);
    }

    public async Task<ClientRoute> PlanAsync(ConnectionEnd client, IpAddress from, PacketProtocol protocol, ushort port, List<Attempt> attempts)
    {
        var named = connection.Target.Address ?? (client.Node is null ? ExternalAddressOf(timeline, from) : null);
        var clusterIps = timeline.Versions.SelectMany(version => version.Service.Addresses)
            .Where(frontend => frontend.Kind == ServiceAddressKind.Cluster && frontend.Address.IsV6 == from.IsV6)
            .Select(frontend => frontend.Address).Distinct().ToImmutableArray();
        var route = new ClientRoute(client, from, protocol, port)
        {
            Service = timeline, Frontends = named is { } requested ? [requested] : clusterIps, EntryNode = entry ?? client.Node,
        };
        if (named is { } address && !clusterIps.Contains(address) && port > 0)
            route.FrontendPacket = PacketQuery.Between(from, address, protocol, port);
        var usesKubeProxy = route.FrontendPacket is not null && await UsesKubeProxyAsync(route);
        var recordedSnatAddress = attempts
            .FindLast(a => a.Flow.Source.Address == from && route.Frontends.Contains(a.Flow.RequestedAddress))?.Flow.TranslatedSource;
        var versions = timeline.Versions.Where(v => named is null || IsNodePort || v.Service.Addresses.Any(frontend => frontend.Address == named)).ToList();
        foreach (var version in versions.Where(version => version.Period.Overlaps(client.Period)))
            AddEndpoints(route, version.Service, version.Period.Intersect(client.Period), usesKubeProxy, recordedSnatAddress);
        var absent = Period.Since(versions[0].Period.From).Intersect(client.Period).Except(versions.Select(version => version.Period));
        route.Findings.AddRange(absent.Select(gap => _findings.ServiceMissing(gap, named)));
        return route;
    }

    /// <summary>Whether the client connected to this Service. The endpoint does not show that, because Services may share endpoints.</summary>
    private bool TargetsService(TrafficFlow flow) => connection.Target.Address is { } named ? flow.RequestedAddress == named : timeline.IsAddressedBy(flow);

    private ushort NumberOf(PortRecord port) => IsNodePort ? port.NodePort : port.Port;

    private KnownNode? OwnerOf(EndpointPeriod endpoint) => EvidenceSource.OwnerAt(
        _owners.GetValueOrDefault(endpoint.Address) ?? (_owners[endpoint.Address] = source.OwnersOf(endpoint.Address)), endpoint.Period.From);

    /// <summary>Adds a leg for each serving endpoint of one version of the Service, and a finding for each period without one.</summary>
    private void AddEndpoints(ClientRoute route, ServiceRecord service, Period period, bool usesKubeProxy, IpAddress? recordedSnatAddress)
    {
        var isHeadless = service.Addresses.IsEmpty;
        var port = service.Ports.FirstOrDefault(p => p.Protocol == (byte)route.Protocol && NumberOf(p) == route.Port);
        if ((port is null && !isHeadless ? _findings.NoSuchPort(route, service, period) : _findings.CheckSourceRanges(route, service, period)) is { } refusal)
        {
            route.Findings.Add(refusal);
            return;
        }
        var isExternal = route.EntryNode != route.Client.Node || route.Client.Node is null;
        var policy = route.FrontendPacket is null ? service.InternalPolicy : isExternal ? service.ExternalPolicy : TrafficPolicy.Cluster;
        var familyEndpoints = timeline.Endpoints.Where(e => e.Address.IsV6 == route.Source.IsV6 && e.Period.Overlaps(period)).ToList();
        var portEndpoints = familyEndpoints.FindAll(e => isHeadless || (e.Port?.Name, e.Port?.Protocol) == (port!.Name, port.Protocol));
        // A LoadBalancer IP is announced by a node with endpoints, so only a node port or an in-cluster client pins the entry node.
        var isLocal = policy == TrafficPolicy.Local && !isHeadless && (IsNodePort || !isExternal);
        var serving = ServingEndpoints(portEndpoints.FindAll(e => !isLocal || OwnerOf(e)?.Name == route.EntryNode), period)
            .DistinctBy(e => (e.Address, e.Period)).ToList();
        foreach (var endpoint in serving)
        {
            var node = OwnerOf(endpoint)?.Name;
            var isMasqueraded = route.FrontendPacket is not null
                && ServiceMasquerade.Applies(service.ExternalPolicy, usesKubeProxy, isExternal, isRemote: node != route.EntryNode);
            var gateway = source.Nodes.FirstOrDefault(n => n.Name == (route.EntryNode ?? node))?.GatewayOf(route.Source.IsV6);
            var snatAddress = isMasqueraded ? gateway ?? recordedSnatAddress
                : NodeAddressOf(route) ?? (OwnerOf(endpoint)?.HasAddress(endpoint.Address) == false ? recordedSnatAddress : null);
            var number = isHeadless ? route.Port : endpoint.Port!.Port;
            var packet = PacketQuery.Between(snatAddress ?? route.Source, endpoint.Address, route.Protocol, number == 0 ? null : number);
            route.Legs.Add(new Leg(new ConnectionEnd(node, null, [endpoint.Address], Period.Always), endpoint.Period,
                packet with { IsEstablished = connection.IsEstablished }));
        }
        foreach (var gap in period.Except(serving.Select(e => e.Period)))
        {
            // The endpoints follow a repaired selector a moment later. That moment still belongs to the previous version's failure.
            var previous = gap.To - gap.From > Attempt.Tolerance ? -1
                : route.Findings.FindIndex(finding => finding.Cause == Cause.NoEndpoint && finding.Period.To == gap.From);
            if (previous < 0)
                route.Findings.Add(_findings.NoEndpoint(route, service, port, familyEndpoints, portEndpoints, gap));
            else
                route.Findings[previous] = route.Findings[previous] with { Period = route.Findings[previous].Period with { To = gap.To } };
        }
    }

    /// <summary>The address with which a pod arrives at another node's node port; null for any other route.</summary>
    private IpAddress? NodeAddressOf(ClientRoute route) => route is { Client.Pod: not null, FrontendPacket: not null } && route.EntryNode != route.Client.Node
        ? source.Nodes.Where(node => node.Name == route.Client.Node).SelectMany(node => node.Addresses)
            .Where(address => address.IsV6 == route.Source.IsV6).Select(address => (IpAddress?)address).FirstOrDefault()
        : null;

    /// <summary>The ready endpoints, plus the terminating ones for periods without a ready endpoint.</summary>
    private static IEnumerable<EndpointPeriod> ServingEndpoints(List<EndpointPeriod> endpoints, Period period)
    {
        var ready = endpoints.FindAll(e => e.State == EndpointState.Ready);
        var terminating = from gap in period.Except(ready.Select(e => e.Period))
                          from e in endpoints
                          where e.State == EndpointState.Terminating && e.Period.Overlaps(gap)
                          select e with { Period = e.Period.Intersect(gap) };
        return ready.Select(e => e with { Period = e.Period.Intersect(period) }).Concat(terminating);
    }

    /// <summary>Whether kube-proxy handles the route.</summary>
    private async Task<bool> UsesKubeProxyAsync(ClientRoute route)
    {
        var node = route.EntryNode ?? source.LocalNode;
        if (!_scopes.TryGetValue(node, out var scope) && (await source.GetJournalsAsync([node])).TryGetValue(node, out var journal))
        {
            var excerpt = await JournalExcerpt.ReadAsync(ServiceHistory.Instance, journal, source.EndTime, source.Range.Until, source.Cancellation);
            scope = _scopes[node] = excerpt.Events
                .Aggregate(((ServiceState)excerpt.InitialState).Scope, (current, e) => ((ServicesChanged)e.Event).Scope ?? current);
        }
        return ServiceMasquerade.UsesKubeProxy(scope, IsNodePort, isFromPod: route.Client.Pod is not null);
    }
}
