using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>
/// The destination Service of a trace, if the node that translates it is known: the client pod's node, or the node that announces the virtual IP.
/// </summary>
/// <param name="Port">The dialled port.</param>
/// <remarks>After translation the packet goes from the client to the endpoint, and each node's flows and policies evaluate it like any other.</remarks>
public sealed record TracedService(ServiceFrontend Frontend, IpAddress Address, ushort Port, ServiceRoute<ServiceEndpoint> Route)
{
    public ImmutableArray<ServiceEndpoint> Endpoints => [.. Route.Targets.Select(target => target.Endpoint)];

    /// <summary>Why the packet reaches no endpoint; null if it gets one.</summary>
    public string? Fault { get; init; }

    /// <summary>The address with which the translating node masquerades a client.</summary>
    private IpAddress? Gateway { get; init; }

    /// <param name="nodes">The nodes, each with its Service state at that time.</param>
    /// <param name="destination">Where external clients reach the target; a plain destination if the client is not external.</param>
    /// <returns>Null if the packet is not to a Service, or if the host translates it.</returns>
    public static TracedService? Find(ImmutableArray<PastNode> nodes, PacketQuery query, Destination destination)
    {
        if (nodes.Any(node => HasPod(node, query.Target)))
            return null;
        if (destination.IngressNode is { } entry)
            return FindOnNode(entry, query, isExternal: true);
        if (nodes.FirstOrDefault(node => HasPod(node, query.Source)) is { } client)
            return FindOnNode(client, query, isExternal: false);
        // No journal records which node receives packets for another load balancer's address, so the first node that would serve them is assumed.
        return destination.Findings.IsEmpty && query is { Source.Address: { } source, Target.Address: not null } && PacketLocator.IsExternal(nodes, source)
            ? nodes.Where(node => node.State.Services.LegacyScope is null or ServiceScope.All)
                .Select(node => FindOnNode(node, query, isExternal: true)).OfType<TracedService>()
                .OrderBy(service => service.Route.Targets.IsEmpty).FirstOrDefault()
            : null;
    }

    private static TracedService? FindOnNode(PastNode node, PacketQuery query, bool isExternal)
    {
        var services = node.State.Services;
        var dialledNode = DialledNode.Find(node.State, query.Target.Address, isFromPod: !isExternal);
        var atNodePort = dialledNode is null ? null : services.Frontends.FirstOrDefault(f => IsNodePort(f, query));
        if (services.Scope == ServiceScope.Off || (atNodePort ?? services.Frontends.FirstOrDefault(f => IsTarget(f, query))) is not { } frontend)
            return null;
        var address = atNodePort is not null ? new ServiceAddress(query.Target.Address!.Value, ServiceAddressKind.External)
            : frontend.Addresses.First(a => query.Target.Pod is not null || a.Address == query.Target.Address);
        // The bridge leaves a ClusterIP alone if the node itself has it, as with NodeLocal DNSCache.
        if (address.Kind == ServiceAddressKind.Cluster && query.Target.Pod is null && LocalNodeAddresses.Of(node.Bridge).Contains(address.Address))
            return null;
        var peer = atNodePort is null ? null : dialledNode!.Peer;
        var dialled = atNodePort is not null ? DialledAddress.NodePort
            : address.Kind == ServiceAddressKind.Cluster ? DialledAddress.ClusterIp : DialledAddress.ExternalAddress;
        var client = isExternal ? ServiceClient.External : ServiceConnection.ClientOf(isPod: true, isOnEntryNode: peer is null);
        var route = RouteOn(node.State, frontend, new ServiceConnection(client, dialled) { LegacyScope = services.LegacyScope }, peer?.Peer);
        return new TracedService(frontend, address.Address, atNodePort?.NodePort ?? frontend.Port, route)
        {
            Fault = SourceRangeFault(node, frontend, address, query) ?? EndpointFault(node, frontend, route, peer?.Peer),
            Gateway = node.State.PodCidrs.Where(cidr => cidr.IsV6 == frontend.IsV6).Select(cidr => (IpAddress?)cidr.At(1)).FirstOrDefault(),
        };
    }

    /// <param name="entry">The peer whose node port was dialled; null if the translating node is the entry node.</param>
    private static ServiceRoute<ServiceEndpoint> RouteOn(NodeState state, ServiceFrontend frontend, ServiceConnection connection, NodeName? entry)
    {
        var candidates = frontend.Endpoints.Select(e => CandidateOf(e, e.IsForCluster)).Concat((frontend.HintedAway ?? []).Select(e => CandidateOf(e, false)));
        return ServiceRouting.Route(frontend.InternalPolicy, frontend.ExternalPolicy, connection, [.. candidates]);

        // A frontend has the result of the topology hints, which is the same as a hint for this node on each endpoint that they have left.
        EndpointCandidate<ServiceEndpoint> CandidateOf(ServiceEndpoint endpoint, bool isPreferred)
        {
            var isLocal = entry is null ? endpoint.IsLocal : DialledNode.PeerOf(state, endpoint.Address)?.Peer == entry;
            var traits = (endpoint.IsTerminating ? 0 : EndpointTraits.IsReady) | (isLocal ? EndpointTraits.IsLocal : 0)
                | EndpointTraits.HasNodeHints | (isPreferred ? EndpointTraits.IsForNode : 0);
            return new(endpoint, traits, AcceptsRelays: connection.Client == ServiceClient.External && state.PeerOf(endpoint.Address)?.AcceptsRelays == true);
        }
    }

    private static string? SourceRangeFault(PastNode node, ServiceFrontend frontend, ServiceAddress address, PacketQuery query)
    {
        if (address.Kind != ServiceAddressKind.LoadBalancer || frontend.SourceRanges is not { } ranges)
            return null;
        var source = query.Source.Address ?? node.State.Ports.Values.Where(port => port.IsDesired && query.Source.Matches(port))
            .SelectMany(port => port.Addresses).Where(a => a.Address.IsV6 == frontend.IsV6).Select(a => (IpAddress?)a.Address).FirstOrDefault();
        return source is { } client && !ranges.Any(range => range.Contains(client))
            ? $"dropped on {node.Name}: {client} is in none of the Service's loadBalancerSourceRanges"
            : null;
    }

    private static string? EndpointFault(PastNode node, ServiceFrontend frontend, ServiceRoute<ServiceEndpoint> route, NodeName? entry)
    {
        if (!route.Targets.IsEmpty)
            return null;
        if (!frontend.DropsWithoutEndpoints(route.Policy))
            return "the connection is refused, because the Service has no endpoint";
        return $"dropped on {node.Name}: the Service's traffic policy is Local, and "
            + (entry is null ? "its endpoints are on other nodes" : $"{entry} has none of its endpoints");
    }

    /// <summary>Whether an event may change the query's result.</summary>
    /// <param name="service">The Service that was found before the event; null: there was none.</param>
    public static bool IsChangedBy(ServicesChanged e, TracedService? service, PacketQuery query) =>
        e.Scope is not null || e.Profile is not null || e.HostPorts is not null
        || e.Frontends.Any(f => f.Id == service?.Frontend.Id || f.NodePort == query.Port || IsTarget(f, query))
        || service?.Frontend.Id is { } id && (e.Removed.Contains(id) || e.Endpoints.Any(change => change.Id == id));

    /// <summary>The same query for each endpoint, as the packet goes on after its translation.</summary>
    public IEnumerable<PacketQuery> QueriesToEndpoints(PacketQuery query) => Route.Targets.Select(target => query with
    {
        Source = target.Source == SeenSource.EntryGateway && Gateway is { } gateway ? new PacketEndpoint(null, gateway) : query.Source,
        Target = new PacketEndpoint(null, target.Endpoint.Address),
        Protocol = (PacketProtocol)Frontend.Protocol,
        Port = target.Endpoint.Port,
    });

    /// <summary>As in <c>Service shop/web:http at 10.96.0.10 port 80 has 3 endpoints</c>.</summary>
    public override string ToString()
    {
        var endpoints = Route.Targets.Length switch { 0 => "no endpoint", 1 => "1 endpoint", var n => $"{n} endpoints" };
        return string.Create(CultureInfo.InvariantCulture, $"Service {Frontend} at {Address} port {Port} has {endpoints}");
    }

    internal static bool HasPod(PastNode node, PacketEndpoint pod) => node.State.Ports.Values.Any(port => port.IsDesired && pod.Matches(port));

    private static bool IsNodePort(ServiceFrontend frontend, PacketQuery query) =>
        query.Port is > 0 && (frontend.NodePort, frontend.Protocol, frontend.IsV6) == (query.Port, (byte)query.Protocol, query.Target.Address?.IsV6);

    private static bool IsTarget(ServiceFrontend frontend, PacketQuery query)
    {
        // A ping has no port, so it matches a Service only by name, and then takes the Service's first port.
        var isPort = query.Port is { } port ? (frontend.Protocol, frontend.Port) == ((byte)query.Protocol, port) : query.Target.Pod is not null;
        return isPort && (query.Target.Pod is { } name ? $"{frontend.Namespace}/{frontend.Name}" == name
            : frontend.Addresses.Any(a => a.Address == query.Target.Address));
    }
}
