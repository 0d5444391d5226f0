using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Resolves Services to their endpoints for <c>fabric trace</c>, <c>fabric why</c> and dry runs.</summary>
internal sealed class ServiceTrace : ITraceStep, IDryRunSource
{
    private const string KubeProxyWarning =
        "The trace ends at kube-proxy, so the endpoints' policies are not checked. Trace to one of the Service's pods, or ask fabric why.";

    public Destination Resolve(Destination destination, ImmutableArray<PastNode> nodes, PacketQuery query)
    {
        if (TracedService.Find(nodes, query, destination) is { } service)
            return Translated(service, service.QueriesToEndpoints(query)) with { Fault = service.Fault };
        return destination.Findings.IsEmpty && TracedHostPort.Find(nodes, query) is { } hostPort
            ? Translated(hostPort, [hostPort.QueryToEndpoint(query)])
            : destination;

        Destination Translated(object finding, IEnumerable<PacketQuery> endpoints) =>
            destination with { Findings = destination.Findings.Add(finding), Endpoints = endpoints };
    }

    public TraceResult AddTo(TraceResult result, Exchange exchange) => IsLeftToKubeProxy(exchange)
        ? result with { IsIncomplete = true, Warnings = result.Warnings.Add(KubeProxyWarning) }
        : result with { Service = exchange.Service?.ToString() ?? exchange.Destination.Find<TracedHostPort>()?.ToString() };

    public CauseChain? CauseOf(VerdictFlip flip) => flip.Event.Event is ServicesChanged change ? ServiceCauses.Of(flip, change) : null;

    public string? RemedyFor(Exchange exchange) => exchange is not { Service.Frontend: { } service, NotSentReason: not null } ? null
        : "make one of its pods ready, or see what its EndpointSlices say: "
            + $"kubectl get endpointslices --namespace {service.Namespace} --selector kubernetes.io/service-name={service.Name} --output yaml";

    public bool IsAffectedBy(IEvent e, PastNode before, PastNode after, Exchange last, PacketQuery query) => e switch
    {
        ServicesChanged change => TracedService.IsChangedBy(change, last.Service, query),
        // A peer publishes its host ports with its tunnel.
        TunnelEvent.TunnelOpened => query.Port is not null && DialledNode.Find(after.State, query.Target.Address, isFromPod: true) is { Peer: not null },
        _ => false,
    };

    /// <summary>The packets that a dry run checks: one from a local pod of each IP family to each Service port's ClusterIP.</summary>
    public IEnumerable<PacketQuery> PacketsOf(NodeState state, string stateDirectory)
    {
        IpAddress[] clients = [.. state.Ports.Values.Where(p => p.IsDesired).SelectMany(p => p.Addresses).Select(a => a.Address).DistinctBy(a => a.IsV6)];
        return from frontend in state.Services.Frontends
               from client in clients
               from address in frontend.Addresses.Where(a => a.Address.IsV6 == client.IsV6).Take(1)
               select PacketQuery.Between(client, address.Address, (PacketProtocol)frontend.Protocol, frontend.Port);
    }

    private static bool IsLeftToKubeProxy(Exchange exchange) => exchange is { Service: null, Ends: { } ends, Packet.Outcome: PacketOutcome.ToHost host }
        && host.Node.State.ProxyScope == ServiceScope.Off && host.Node.Bridge?.ServiceCidrs?.Any(cidr => cidr.Contains(ends.Connection.Target)) == true;
}

public static class ServiceProperties
{
    extension(Exchange exchange)
    {
        /// <summary>The destination Service; null if the packet is not to a Service, or if the host translates it.</summary>
        public TracedService? Service => exchange.Destination.Find<TracedService>();
    }
}
