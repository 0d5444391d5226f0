using System.Collections.Immutable;
using System.Globalization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>
/// The destination Service of a trace, if the node that translates it is known: the client pod's node, or the node that announces the virtual IP.
/// </summary>
/// <param name="Entry">The node to which an external client sends its packets; null: the client is a pod.</param>
/// <remarks>After translation the packet goes from the client to the endpoint, and each node's flows and policies evaluate it like any other.</remarks>
public sealed record TracedService(ServiceFrontend Frontend, IpAddress Address, ImmutableArray<ServiceEndpoint> Endpoints, PastNode? Entry = null)
{
    /// <summary>Why the packet reaches no endpoint; null if it gets one.</summary>
    public string? Fault { get; init; }

    /// <param name="nodes">The nodes, each with its Service state at that time.</param>
    /// <param name="announced">Where external clients reach the target; a plain destination if the client is not external.</param>
    /// <returns>Null if the packet is not to a Service, or if the host translates it.</returns>
    public static TracedService? Find(ImmutableArray<PastNode> nodes, PacketQuery question, Destination announced)
    {
        if (nodes.Any(node => Has(node, question.Target)))
            return null;
        if (announced.Entry is { } entry)
            return On(entry, question, isOutside: true);
        if (nodes.FirstOrDefault(node => Has(node, question.Source)) is { } client)
            return On(client, question, isOutside: false);
        // No journal records which node receives packets for another load balancer's address, so the first node that would serve them is assumed.
        return announced.Findings.IsEmpty && question is { Source.Address: { } source, Target.Address: not null } && PacketLocator.IsOutside(nodes, source)
            ? nodes.Where(node => node.State.Services.Scope == ServiceScope.All).Select(node => On(node, question, isOutside: true)).OfType<TracedService>()
                .OrderBy(asked => asked.Endpoints.IsEmpty).FirstOrDefault()
            : null;
    }

    private static TracedService? On(PastNode node, PacketQuery question, bool isOutside)
    {
        var services = TracedNodePort.Name(node, question).State.Services;
        if (services.Scope == ServiceScope.Off || services.Frontends.FirstOrDefault(f => IsTarget(f, question)) is not { } frontend)
            return null;
        var address = frontend.Addresses.First(a => question.Target.Pod is not null || a.Address == question.Target.Address);
        var policy = address.Kind == ServiceAddressKind.Cluster ? frontend.InternalPolicy : isOutside ? frontend.ExternalPolicy : TrafficPolicy.Cluster;
        ImmutableArray<ServiceEndpoint> endpoints = [.. frontend.EndpointsBy(policy)];
        var source = question.Source.Address ?? node.State.Ports.Values.Where(port => port.IsWanted && question.Source.Matches(port))
            .SelectMany(port => port.Addresses).Where(a => a.Address.IsV6 == frontend.IsV6).Select(a => (IpAddress?)a.Address).FirstOrDefault();
        return new TracedService(frontend, address.Address, endpoints, isOutside ? node : null)
        {
            Fault = address.Kind == ServiceAddressKind.LoadBalancer && frontend.SourceRanges is { } ranges && source is { } client
                && !ranges.Any(range => range.Contains(client))
                ? $"dropped on {node.Name}: {client} is in none of the Service's loadBalancerSourceRanges"
                : !endpoints.IsEmpty ? null
                : frontend.DropsUnder(policy) ? $"dropped on {node.Name}: the Service's traffic policy is Local, and its endpoints are on other nodes"
                : "the connection is refused, because the Service has no endpoint",
        };
    }

    /// <summary>Whether an event may change the query's result.</summary>
    /// <param name="asked">The Service that was found before the event; null: there was none.</param>
    public static bool IsChangedBy(ServicesChanged e, TracedService? asked, PacketQuery question) =>
        e.Scope is not null || e.Frontends.Any(f => f.Id == asked?.Frontend.Id || f.NodePort == question.Port || IsTarget(f, question))
        || asked?.Frontend.Id is { } id && (e.Removed.Contains(id) || e.Endpoints.Any(change => change.Id == id));

    /// <summary>The same query, with one of the endpoints as its target.</summary>
    public PacketQuery To(ServiceEndpoint endpoint, PacketQuery question) => question with
    {
        // The reply must return through the entry node, so the packet continues with that node's gateway as its source.
        Source = endpoint.IsLocal || Entry?.State.PodCidrs.Where(c => c.IsV6 == endpoint.Address.IsV6).Select(c => (IpAddress?)c.At(1)).FirstOrDefault()
            is not { } gateway ? question.Source : new PacketEnd(null, gateway),
        Target = new PacketEnd(null, endpoint.Address),
        Protocol = (PacketProtocol)Frontend.Protocol,
        Port = endpoint.Port,
    };

    /// <summary>As in <c>Service shop/web:http at 10.96.0.10 port 80 has 3 endpoints</c>.</summary>
    public override string ToString()
    {
        var endpoints = Endpoints.Length switch { 0 => "no endpoint", 1 => "1 endpoint", var n => $"{n} endpoints" };
        return string.Create(CultureInfo.InvariantCulture, $"Service {Frontend} at {Address} port {Frontend.Port} has {endpoints}");
    }

    private static bool Has(PastNode node, PacketEnd pod) => node.State.Ports.Values.Any(port => port.IsWanted && pod.Matches(port));

    private static bool IsTarget(ServiceFrontend frontend, PacketQuery question)
    {
        // A ping has no port, so it matches a Service only by name, and then takes the Service's first port.
        var isPort = question.Port is { } port ? (frontend.Protocol, frontend.Port) == ((byte)question.Protocol, port) : question.Target.Pod is not null;
        return isPort && (question.Target.Pod is { } name ? $"{frontend.Namespace}/{frontend.Name}" == name
            : frontend.Addresses.Any(a => a.Address == question.Target.Address));
    }
}
