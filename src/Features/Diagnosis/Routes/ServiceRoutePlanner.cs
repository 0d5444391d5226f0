using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>Follows a client through a Service to its endpoints, as <see cref="ServiceRouting"/> would have chosen them at each time.</summary>
/// <param name="entry">The node that gets the connections, if that is not each client's own.</param>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class ServiceRoutePlanner(EvidenceSource source, ConnectionQuery connection, ServiceTimeline timeline, NodeName? entry)
{
    public const int MaxPorts = 8;

    private readonly Dictionary<IpAddress, List<KnownNode>> _owners = [];
    private readonly ProxyHistory _proxies = new(source);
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
        if (clusterIps is [.., var clusterIp] && (named ?? clusterIp) == clusterIp && await IsLocalAsync(client, clusterIp, attempts))
            return PlanToOwnNode(client, from, clusterIp, protocol, port);
        var route = new ClientRoute(client, from, protocol, port)
        {
            Service = timeline, Frontends = named is { } requested ? [requested] : clusterIps, EntryNode = entry ?? client.Node,
        };
        if (named is { } address && !clusterIps.Contains(address) && port > 0)
            route.FrontendPacket = PacketQuery.Between(from, address, protocol, port);
        var translations = await TranslationsOfAsync(route);
        var recorded = attempts.FindAll(a => a.Flow.Source.Address == from && route.Frontends.Contains(a.Flow.RequestedAddress));
        var versions = timeline.Versions.Where(v => named is null || IsNodePort || v.Service.Addresses.Any(frontend => frontend.Address == named)).ToList();
        foreach (var version in versions.Where(version => version.Period.Overlaps(client.Period)))
            AddEndpoints(route, version.Service, version.Period.Intersect(client.Period), translations, recorded);
        var absent = Period.Since(versions[0].Period.From).Intersect(client.Period).Except(versions.Select(version => version.Period));
        route.Findings.AddRange(absent.Select(gap => _findings.ServiceMissing(gap, named)));
        return route;
    }

    /// <summary>Whether the client's node itself has the ClusterIP, as for NodeLocal DNSCache. No proxy translates it then.</summary>
    private async Task<bool> IsLocalAsync(ConnectionEnd client, IpAddress clusterIp, List<Attempt> attempts)
    {
        if (client is not { Pod: not null, Node: { } node })
            return false;
        var last = attempts.FindLast(attempt => attempt.Node == node && attempt.Flow.RequestedAddress == clusterIp);
        if (last is null)
            return (await _proxies.AddressesOfAsync(node)).Contains(clusterIp);
        return last.Flow.Target.Kind == TrafficEndKind.Node && last.Flow.Target.Address == clusterIp;
    }

    private ClientRoute PlanToOwnNode(ConnectionEnd client, IpAddress from, IpAddress address, PacketProtocol protocol, ushort port)
    {
        var packet = PacketQuery.Between(from, address, protocol, port == 0 ? null : port) with { IsEstablished = connection.IsEstablished };
        var route = new ClientRoute(client, from, protocol, port);
        route.Legs.Add(new Leg(new ConnectionEnd(client.Node, null, [address], Period.Always), client.Period, packet));
        return route;
    }

    /// <summary>Whether the client connected to this Service. The endpoint does not show that, because Services may share endpoints.</summary>
    private bool TargetsService(TrafficFlow flow) => connection.Target.Address is { } named ? flow.RequestedAddress == named : timeline.IsAddressedBy(flow);

    private ushort NumberOf(PortRecord port) => IsNodePort ? port.NodePort : port.Port;

    private KnownNode? OwnerOf(EndpointPeriod endpoint) => EvidenceSource.OwnerAt(
        _owners.GetValueOrDefault(endpoint.Address) ?? (_owners[endpoint.Address] = source.OwnersOf(endpoint.Address)), endpoint.Period.From);

    /// <summary>How the route's connections were translated over time, which an upgrade or a node's new zone changes.</summary>
    private async Task<List<Translation>> TranslationsOfAsync(ClientRoute route)
    {
        var isOnEntryNode = route.Client.Node is not null && route.Client.Node == route.EntryNode;
        var dialled = route.FrontendPacket is null ? DialledAddress.ClusterIp : IsNodePort ? DialledAddress.NodePort : DialledAddress.ExternalAddress;
        var asked = new ServiceConnection(ServiceConnection.ClientOf(isPod: route.Client.Pod is not null, isOnEntryNode), dialled);
        var atEntry = await _proxies.OfAsync(route.EntryNode ?? source.LocalNode);
        // Only the node that translates a connection applies its hints, and that may be unknown.
        var byEntry = atEntry.ConvertAll(proxy => new Translation(
            proxy.Period, asked with { LegacyScope = proxy.Settings.LegacyScope }, route.EntryNode, route.EntryNode is null ? null : proxy.Settings.Zone));
        if (asked.Client != ServiceClient.RemotePod || route.Client.Node is not { } home)
            return byEntry;
        // A pod whose own bridge did not translate node ports arrived at the entry node with its node's address.
        return
        [
            .. from proxy in await _proxies.OfAsync(home)
               from translation in proxy.Settings.LegacyScope is null
                   ? [new Translation(proxy.Period, asked, home, proxy.Settings.Zone)]
                   : byEntry.Select(AsLegacy)
               where translation.Period.Overlaps(proxy.Period)
               select translation with { Period = translation.Period.Intersect(proxy.Period) },
        ];

        static Translation AsLegacy(Translation translation) => translation with
        {
            Connection = translation.Connection with { LegacyScope = translation.Connection.LegacyScope ?? ServiceScope.All },
        };
    }

    /// <summary>Adds a leg for each serving endpoint of one version of the Service, and a finding for each period without one.</summary>
    /// <param name="recorded">The route's attempts.</param>
    private void AddEndpoints(ClientRoute route, ServiceRecord service, Period period, List<Translation> translations, List<Attempt> recorded)
    {
        var isHeadless = service.Addresses.IsEmpty;
        var port = service.Ports.FirstOrDefault(p => p.Protocol == (byte)route.Protocol && NumberOf(p) == route.Port);
        if ((port is null && !isHeadless ? _findings.NoSuchPort(route, service, period) : _findings.CheckSourceRanges(route, service, period)) is { } refusal)
        {
            route.Findings.Add(refusal);
            return;
        }
        var familyEndpoints = timeline.Endpoints.Where(e => e.Address.IsV6 == route.Source.IsV6 && e.Period.Overlaps(period)).ToList();
        var portEndpoints = familyEndpoints.FindAll(e => isHeadless || (e.Port?.Name, e.Port?.Protocol) == (port!.Name, port.Protocol));
        // The entry node's records show whether it had to masquerade, because the endpoint's node still ran an earlier release.
        var masqueraded = recorded.GroupBy(a => a.Flow.Target.Address).Where(same => same.Last().Flow.TranslatedSource is not null)
            .Select(same => same.Key).ToHashSet();
        var serving = new List<ServingEndpoint>();
        foreach (var translation in translations.Where(translation => translation.Period.Overlaps(period)))
        {
            var chosen = ServingEndpoints.During(translation.Period.Intersect(period), portEndpoints,
                current => RouteAmong(current, route, service, translation, masqueraded));
            serving.AddRange(chosen);
            foreach (var (endpoint, during, seen) in chosen.DistinctBy(e => (e.Endpoint.Address, e.Period)))
            {
                var number = isHeadless ? route.Port : endpoint.Port!.Port;
                var from = AddressOf(seen, route, endpoint, translation, recorded) ?? route.Source;
                var packet = PacketQuery.Between(from, endpoint.Address, route.Protocol, number == 0 ? null : number);
                AddLeg(route, new Leg(new ConnectionEnd(OwnerOf(endpoint)?.Name, null, [endpoint.Address], Period.Always), during,
                    packet with { IsEstablished = connection.IsEstablished }), translation);
            }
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

    /// <summary>Adds a leg, or extends one that the start of a translation has not changed.</summary>
    private static void AddLeg(ClientRoute route, Leg leg, Translation translation)
    {
        var earlier = leg.Period.From != translation.Period.From ? -1
            : route.Legs.FindIndex(other => other.Packet == leg.Packet && other.Period.To == leg.Period.From);
        if (earlier < 0)
            route.Legs.Add(leg);
        else
            route.Legs[earlier] = new Leg(leg.Target, leg.Period with { From = route.Legs[earlier].Period.From }, leg.Packet);
    }

    private ServiceRoute<EndpointPeriod> RouteAmong(
        List<EndpointPeriod> endpoints, ClientRoute route, ServiceRecord service, Translation translation, HashSet<IpAddress> masqueraded)
    {
        // Clients get a headless Service's endpoints from DNS, without traffic policies or hints.
        var isHeadless = service.Addresses.IsEmpty;
        var entersAtEndpoint = translation.Connection.EntersAtEndpoint(service.ExternalPolicy);
        return ServiceRouting.Route(service.InternalPolicy, service.ExternalPolicy, translation.Connection, endpoints.ConvertAll(CandidateOf));

        EndpointCandidate<EndpointPeriod> CandidateOf(EndpointPeriod endpoint)
        {
            var traits = (endpoint.State == EndpointState.Ready ? EndpointTraits.IsReady : 0)
                | (isHeadless || entersAtEndpoint || OwnerOf(endpoint)?.Name == route.EntryNode ? EndpointTraits.IsLocal : 0)
                | (isHeadless ? 0 : endpoint.Hints?.TraitsFor(translation.Node?.Value, translation.Zone) ?? 0);
            return new(endpoint, traits, AcceptsRelays: IsPod(endpoint) && !masqueraded.Contains(endpoint.Address));
        }
    }

    private bool IsPod(EndpointPeriod endpoint) => OwnerOf(endpoint)?.HasAddress(endpoint.Address) == false;

    /// <returns>Null for the client's own address.</returns>
    private IpAddress? AddressOf(SeenSource seen, ClientRoute route, EndpointPeriod endpoint, Translation translation, List<Attempt> recorded)
    {
        var isV6 = route.Source.IsV6;
        var translated = recorded.FindLast(a => translation.Period.Contains(a.Time))?.Flow.TranslatedSource;
        return seen switch
        {
            SeenSource.EntryGateway => NodeNamed(route.EntryNode ?? OwnerOf(endpoint)?.Name)?.GatewayOf(isV6) ?? translated,
            SeenSource.ClientNode => FirstOfFamily(NodeNamed(route.Client.Node)?.Addresses ?? []),
            SeenSource.EntryHost when IsPod(endpoint) => translated ?? FirstOfFamily(NodeEnds.SourcesTowardsPods(source, route.EntryNode)),
            // kube-proxy can be set to masquerade every client.
            SeenSource.Client when IsPod(endpoint) && translation.Connection.LegacyScope is not null => translated,
            _ => null,
        };

        KnownNode? NodeNamed(NodeName? name) => source.Nodes.FirstOrDefault(node => node.Name == name);

        IpAddress? FirstOfFamily(IEnumerable<IpAddress> addresses) => addresses.Where(a => a.IsV6 == isV6).Select(a => (IpAddress?)a).FirstOrDefault();
    }

    /// <param name="Node">The node that chooses the endpoint; null if it is not known.</param>
    /// <param name="Zone">That node's zone.</param>
    private sealed record Translation(Period Period, ServiceConnection Connection, NodeName? Node, string? Zone);
}
