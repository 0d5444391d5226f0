using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>What the Service proxies do to connections, as far as it changes the addresses that policies see.</summary>
/// <param name="Gateways">The addresses with which nodes masquerade the clients of Services.</param>
internal sealed record ServiceTranslation(ImmutableArray<IpAddress> Gateways)
{
    /// <summary>The ranges of ClusterIPs; empty if they are not known.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    /// <summary>NAMESPACE/NAME of the Services that Fabric's proxy serves with <c>externalTrafficPolicy: Cluster</c>.</summary>
    public ImmutableHashSet<string> ClusterPolicyServices { get; init; } = [];

    /// <summary>Whether the client used a LoadBalancer IP, an external IP or a node port.</summary>
    public bool IsToExternalAddress(TrafficFlow flow) =>
        flow.Service?.Address is { } address && !ServiceCidrs.IsEmpty && !ServiceCidrs.Any(cidr => cidr.Contains(address));

    /// <summary>Whether the client used the Service of the API server. With kube-proxy, a node may know only the Service's address.</summary>
    public bool IsToApiService(TrafficFlow flow) => flow is { Service: { } service, Protocol: PortRange.Tcp, HasEndpoint: true }
        && (service.Name == $"{ApiServerService.Namespace}/{ApiServerService.Name}"
            || service.Name is null && ServiceCidrs.Any(cidr => ApiServerService.AddressIn(cidr) == service.Address));

    /// <summary>Whether the client was masqueraded like an external one, or will be once it arrives at a node without the endpoint.</summary>
    public bool MayMasquerade(TrafficFlow flow) => Gateways.Contains(flow.TranslatedSource ?? flow.Source.Address)
        || flow is { Source.Kind: TrafficEndKind.External, Service.Name: { } service } && ClusterPolicyServices.Contains(service) && !IsToClusterIp(flow);

    private bool IsToClusterIp(TrafficFlow flow) => flow.Service?.Address is { } address && ServiceCidrs.Any(cidr => cidr.Contains(address));
}
