using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A Service's ClusterIPs and ports. Every port applies to every address.</summary>
public sealed record ServicePorts(ImmutableArray<IpAddress> Addresses, ImmutableArray<NamedPort> Ports)
{
    /// <summary>The LoadBalancer IPs that the nodes' Service proxy translates.</summary>
    public ImmutableArray<IpAddress> LoadBalancerIps { get; init; } = [];
}

/// <summary>The endpoints of an EndpointSlice. Every port applies to every address.</summary>
/// <param name="Service">The Service's name; its namespace is that of the EndpointSlice.</param>
/// <param name="Ports">Named like the Service's ports.</param>
public sealed record SliceEndpoints(string Service, ImmutableArray<IpAddress> Addresses, ImmutableArray<NamedPort> Ports);

/// <summary>The Service whose endpoints are the API servers.</summary>
public static class ApiServerService
{
    public const string Namespace = "default", Name = "kubernetes";

    /// <summary>Its ClusterIP and port. The API server takes the first address of the range for Services.</summary>
    public static PolicyPeer In(Cidr serviceCidr)
    {
        var address = serviceCidr.Size > 1 ? serviceCidr.At(1) : serviceCidr.Network;
        return new PolicyPeer(new Cidr(address, address.Width), new PortRange(PortRange.Tcp, 443));
    }
}
