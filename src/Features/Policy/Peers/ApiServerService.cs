using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The Service whose endpoints are the API servers.</summary>
public static class ApiServerService
{
    public const string Namespace = "default", Name = "kubernetes";

    /// <summary>Its ClusterIP: the API server takes the first address of the range for Services.</summary>
    public static IpAddress AddressIn(Cidr serviceCidr) => serviceCidr.Size > 1 ? serviceCidr.At(1) : serviceCidr.Network;

    /// <summary>The addresses in one of its EndpointSlices, ready or not, because an endpoint may become ready at any moment.</summary>
    public static ImmutableArray<IpAddress> AddressesOf(EndpointSliceObject slice) =>
        [.. (slice.Endpoints ?? []).SelectMany(endpoint => endpoint.Addresses ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>()];
}
