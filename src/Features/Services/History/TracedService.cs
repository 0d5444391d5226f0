using System.Collections.Immutable;
using System.Globalization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>
/// The destination Service of a trace, if the node that translates it is known: the client pod's node, or the node that announces the virtual IP.
/// </summary>
/// <param name="EntryNode">The node to which an external client sends its packets; null: the client is a pod.</param>
/// <remarks>After translation the packet goes from the client to the endpoint, and each node's flows and policies evaluate it like any other.</remarks>
public sealed record TracedService(ServiceFrontend Frontend, IpAddress Address, ImmutableArray<ServiceEndpoint> Endpoints, PastNode? EntryNode = null)
{
    /// <summary>Why the packet reaches no endpoint; null if it gets one.</summary>
    public string? Fault { get; init; }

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
            ? nodes.Where(node => node.State.Services.Scope == ServiceScope.All)
                .Select(node => FindOnNode(node, query, isExternal: true)).OfType<TracedService>()
                .OrderBy(service => service.Endpoints.IsEmpty).FirstOrDefault()
            : null;
    }

    private static TracedService? FindOnNode(PastNode node, PacketQuery query, bool isExternal)
    {
        var services = TracedNodePort.WithNodePortFrontend(node, query).State.Services;
        if (services.Scope == ServiceScope.Off || services.Frontends.FirstOrDefault(f => IsTarget(f, query)) is not { } frontend)
            return null;
        var address = frontend.Addresses.First(a => query.Target.Pod is not null || a.Address == query.Target.Address);
        var policy = address.Kind == ServiceAddressKind.Cluster ? frontend.InternalPolicy : isExternal ? frontend.ExternalPolicy : TrafficPolicy.Cluster;
        ImmutableArray<ServiceEndpoint> endpoints = [.. frontend.EndpointsFor(policy)];
        var source = query.Source.Address ?? node.State.Ports.Values.Where(port => port.IsDesired && query.Source.Matches(port))
            .SelectMany(port => port.Addresses).Where(a => a.Address.IsV6 == frontend.IsV6).Select(a => (IpAddress?)a.Address).FirstOrDefault();
        return new TracedService(frontend, address.Address, endpoints, isExternal ? node : null)
        {
            Fault = address.Kind == ServiceAddressKind.LoadBalancer && frontend.SourceRanges is { } ranges && source is { } client
                && !ranges.Any(range => range.Contains(client))
                ? $"dropped on {node.Name}: {client} is in none of the Service's loadBalancerSourceRanges"
                : !endpoints.IsEmpty ? null
                : frontend.DropsWithoutEndpoints(policy)
                    ? $"dropped on {node.Name}: the Service's traffic policy is Local, and its endpoints are on other nodes"
                : "the connection is refused, because the Service has no endpoint",
        };
    }

    /// <summary>Whether an event may change the query's result.</summary>
    /// <param name="service">The Service that was found before the event; null: there was none.</param>
    public static bool IsChangedBy(ServicesChanged e, TracedService? service, PacketQuery query) =>
        e.Scope is not null || e.Frontends.Any(f => f.Id == service?.Frontend.Id || f.NodePort == query.Port || IsTarget(f, query))
        || service?.Frontend.Id is { } id && (e.Removed.Contains(id) || e.Endpoints.Any(change => change.Id == id));

    /// <summary>The same query, with one of the endpoints as its target.</summary>
    public PacketQuery QueryToEndpoint(ServiceEndpoint endpoint, PacketQuery query) => query with
    {
        // The reply must return through the entry node, so the packet continues with that node's gateway as its source.
        Source = endpoint.IsLocal || EntryNode?.State.PodCidrs.Where(c => c.IsV6 == endpoint.Address.IsV6).Select(c => (IpAddress?)c.At(1)).FirstOrDefault()
            is not { } gateway ? query.Source : new PacketEndpoint(null, gateway),
        Target = new PacketEndpoint(null, endpoint.Address),
        Protocol = (PacketProtocol)Frontend.Protocol,
        Port = endpoint.Port,
    };

    /// <summary>As in <c>Service shop/web:http at 10.96.0.10 port 80 has 3 endpoints</c>.</summary>
    public override string ToString()
    {
        var endpoints = Endpoints.Length switch { 0 => "no endpoint", 1 => "1 endpoint", var n => $"{n} endpoints" };
        return string.Create(CultureInfo.InvariantCulture, $"Service {Frontend} at {Address} port {Frontend.Port} has {endpoints}");
    }

    private static bool HasPod(PastNode node, PacketEndpoint pod) => node.State.Ports.Values.Any(port => port.IsDesired && pod.Matches(port));

    private static bool IsTarget(ServiceFrontend frontend, PacketQuery query)
    {
        // A ping has no port, so it matches a Service only by name, and then takes the Service's first port.
        var isPort = query.Port is { } port ? (frontend.Protocol, frontend.Port) == ((byte)query.Protocol, port) : query.Target.Pod is not null;
        return isPort && (query.Target.Pod is { } name ? $"{frontend.Namespace}/{frontend.Name}" == name
            : frontend.Addresses.Any(a => a.Address == query.Target.Address));
    }
}
