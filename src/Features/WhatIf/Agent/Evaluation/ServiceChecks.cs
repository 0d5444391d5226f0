using Fabric.Diagnosis;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>The reasons for which a Service does not forward a client's connections, with their remedies.</summary>
internal static class ServiceChecks
{
    /// <summary>Parts of the paths of the fields and annotations that request a LoadBalancer IP.</summary>
    public static string[] AddressFields { get; } = ["loadBalancerIP", .. VirtualIps.ServiceAnnotations.Addresses];

    /// <summary>The port at which the client would arrive, or why there is none.</summary>
    /// <param name="service">Null if it would be deleted.</param>
    /// <param name="before">The Service as it is now.</param>
    public static (ServicePort? Port, Failure? Failure) FindPort(Service? service, Service? before, Frontend frontend, FrontendKind kind, Request request)
    {
        if (service is null)
            return (null, new Failure(Cause.NoService, "the Service is deleted", "keep it until its clients use another one"));
        if (FindLostAddress(service, before, frontend, kind, request) is { } lost)
            return (null, lost);
        var protocol = request.Flow.Protocol;
        var isNodePort = kind == FrontendKind.NodePort && frontend.NodePort != 0;
        if ((isNodePort ? service.FindNodePort(protocol, frontend.NodePort) : service.FindPort(protocol, frontend.Port)) is not { } port)
        {
            var asked = new PortRange(protocol, isNodePort ? frontend.NodePort : frontend.Port);
            return (null, new Failure(Cause.WrongPort, $"the Service has no {(isNodePort ? "node port" : "port")} {asked}",
                $"keep {asked} as a further {(isNodePort ? "node port" : "port")} until its clients use the new one") { ServiceFields = ["ports"] });
        }
        var client = request.Flow.Source.Address;
        if (kind != FrontendKind.LoadBalancer || service.SourceRanges is not { } ranges || ranges.Any(range => range.Contains(client)))
            return (port, null);
        return (null, new Failure(Cause.SourceRange, $"loadBalancerSourceRanges does not contain {request.Flow.Source}",
            client.Bits == 0 ? "check that the ranges contain all clients" : $"add a range that contains {client}") { ServiceFields = ["SourceRanges"] });
    }

    public static Failure NoEndpoint(ClusterState state, ClusterState now, Service service, ServicePort port)
    {
        string[] fields = ["selector", "ports"];
        if (service.Selector is null)
        {
            return new Failure(Cause.NoEndpoint, $"the Service has no selector, and no EndpointSlice with an endpoint for its port {Service.NumberOf(port)}",
                "give it a selector, or an EndpointSlice whose port has the same name") { ServiceFields = fields };
        }
        if (state.SelectedBy(service).FirstOrDefault() is { } selected)
        {
            return Service.TargetPortOf(port, selected) is null
                ? new Failure(Cause.NoEndpoint, $"the pods of {selected.Workload} have no port named {port.TargetPort}",
                    $"give a container port that name, or set targetPort to {DescribePorts(selected)}") { ServiceFields = fields }
                : new Failure(Cause.NoEndpoint, $"the pods of {selected.Workload} have no address of this IP family", "give their PodIPPool a subnet of it");
        }
        var former = now.Objects.Services.GetValueOrDefault(service.Id) is { } current ? now.SelectedBy(current).FirstOrDefault() : null;
        var successor = former is null ? null : state.VersionOf(former);
        if (successor is null || service.Selects(successor))
        {
            var reason = former is null ? "the Service has no endpoint" : $"the Service has no endpoint without the pods of {former.Workload}";
            return new Failure(Cause.NoEndpoint, reason, "keep a pod running for it, or move its clients to another Service first") { ServiceFields = fields };
        }
        var mismatches = service.Selector.Where(label => successor.Labels.GetValueOrDefault(label.Key) != label.Value)
            .Select(label => successor.Labels.GetValueOrDefault(label.Key) is { } value ? $"{label.Key}={value}" : $"no label {label.Key}");
        var mismatch = $"its selector {service.DescribeSelector()} matches no pod: those of {successor.Workload} have {string.Join(", ", mismatches)}";
        return new Failure(Cause.NoEndpoint, mismatch, "select only labels that the pod template has") { ServiceFields = fields };
    }

    /// <param name="isCertain">Whether the nodes of the client and of all endpoints are known.</param>
    public static Failure NoLocalEndpoint(FrontendKind kind, string? node, bool isCertain)
    {
        var policy = kind == FrontendKind.ClusterIp ? "internalTrafficPolicy" : "externalTrafficPolicy";
        var where = node is null ? "the client's next node" : $"node {node}";
        var reason = $"{policy} is Local, and {where} {(isCertain ? "has" : "may have")} no endpoint";
        var remedy = $"set {policy} to Cluster, or run an endpoint on every node that gets such connections";
        return new Failure(Cause.NoEndpoint, reason, remedy) { IsCertain = isCertain, ServiceFields = [policy, "selector"] };
    }

    public static string DescribePorts(Pod pod) => pod.Ports.IsEmpty ? "the port at which they listen"
        : string.Join(" or ", pod.Ports.Select(port => port.Name.Length > 0 ? $"{port.Name} ({port.Port.First})" : $"{port.Port.First}").Distinct());

    private static Failure? FindLostAddress(Service service, Service? before, Frontend frontend, FrontendKind kind, Request request)
    {
        string[] type = ["spec.type", "clusterIP"];
        if (service.IsExternalName)
        {
            return new Failure(Cause.NoService, $"the Service becomes an alias of {service.Spec.ExternalName}, which is not evaluated",
                "check that the client reaches that name") { IsCertain = kind != FrontendKind.ClusterIp, ServiceFields = type };
        }
        if (!service.HasFamily(request.IsV6))
        {
            return new Failure(Cause.NoService, $"the Service loses its {request.Flow.Target.Address.Family} addresses", "keep it dual-stack")
                { ServiceFields = ["ipFamil"] };
        }
        IpAddress[] newIps = kind != FrontendKind.LoadBalancer ? []
            : [.. service.RequestedIps.Except(before?.RequestedIps ?? []).Except(service.LoadBalancerIps)];
        var isIpKept = frontend.Address is { } used ? service.ExternalIps.Contains(used) : before?.ExternalIps.Except(service.ExternalIps).Any() != true;
        return kind switch
        {
            FrontendKind.LoadBalancer when !service.IsLoadBalancer => Lost("its LoadBalancer IP", "the type LoadBalancer", type),
            FrontendKind.LoadBalancer when newIps.Where(address => address.IsV6 == request.IsV6).ToArray() is [var next, ..] =>
                Lost($"its LoadBalancer IP for {next}", "the old address on a second Service", AddressFields),
            FrontendKind.NodePort when !service.HasNodePorts => Lost("its node ports", "the type NodePort", type),
            FrontendKind.ExternalIp when !isIpKept =>
                Lost("an external IP", "it", "externalIPs") with { IsCertain = frontend.Address is not null || service.ExternalIps.IsEmpty },
            _ => null,
        };

        static Failure Lost(string what, string toKeep, params string[] fields) =>
            new(Cause.NoService, $"the Service loses {what}", $"keep {toKeep} until its clients have moved") { ServiceFields = fields };
    }
}
