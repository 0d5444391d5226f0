using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Reads a Service that has not been applied.</summary>
public static class LoadBalancerPreview
{
    /// <summary>The addresses that its annotations or its <c>loadBalancerIP</c> ask for.</summary>
    public static ImmutableArray<IpAddress> RequestedAddressesOf(ServiceObject service) => ServiceRequestReader.Read(service)?.RequestedAddresses ?? [];
}
