using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the Service data that policies need. Invalid parts are skipped, because kube-proxy does not serve them either.</summary>
public static class ServiceReader
{
    /// <returns>Null if the Service has no address of its own: it is headless, or an ExternalName.</returns>
    public static ServicePorts? Read(ServiceObject service)
    {
        var (addresses, ports) = (Addresses(service.Spec?.ClusterIPs), Ports(service.Spec?.Ports));
        return addresses.IsEmpty || ports.IsEmpty ? null : new ServicePorts(addresses, ports) { LoadBalancerIps = LoadBalancerIps(service) };
    }

    /// <summary>The endpoints, ready or not, because an endpoint may become ready at any moment.</summary>
    /// <returns>Null if there are none.</returns>
    public static SliceEndpoints? Read(EndpointSliceObject slice)
    {
        if (slice.Metadata.Labels?.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel) is not { } service)
            return null;
        var addresses = (slice.Endpoints ?? []).SelectMany(e => Addresses(e.Addresses)).ToList();
        return addresses.Count == 0 || Ports(slice.Ports) is not { IsEmpty: false } ports ? null : new SliceEndpoints(service, [.. addresses], ports);
    }

    /// <summary>The Service's LoadBalancer IPs. External IPs are excluded: its author chooses them freely, and could open any address with them.</summary>
    private static ImmutableArray<IpAddress> LoadBalancerIps(ServiceObject service) =>
        service.Metadata.Labels?.ContainsKey(ServiceObject.ProxyNameLabel) == true ? []
            : Addresses([.. (service.Status?.LoadBalancer?.Ingress ?? []).Where(i => i.IpMode != "Proxy").Select(i => i.Ip).OfType<string>().Distinct()]);

    private static ImmutableArray<IpAddress> Addresses(ImmutableArray<string>? texts) =>
        [.. (texts ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>()];

    private static ImmutableArray<NamedPort> Ports(ImmutableArray<ServicePort>? ports) => [.. (ports ?? []).Select(ToNamedPort).OfType<NamedPort>()];

    private static NamedPort? ToNamedPort(ServicePort port)
    {
        byte protocol = port.Protocol switch { null or "TCP" => PortRange.Tcp, "UDP" => PortRange.Udp, "SCTP" => PortRange.Sctp, _ => 0 };
        return port.Port is > 0 and <= ushort.MaxValue and var number && protocol != 0
            ? new NamedPort(port.Name ?? "", new PortRange(protocol, (ushort)number))
            : null;
    }
}
