using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Agent.Dependencies;

/// <summary>The addresses without which an agent can't learn of any correction.</summary>
/// <param name="ApiEndpoints">The endpoints of the Service <c>kubernetes</c>.</param>
/// <param name="ApiHosts">The addresses of the configured API server, or of its proxy. They may be ClusterIPs, as may those of the store.</param>
public sealed record ControlPlaneAddresses(ImmutableArray<IpAddress> ApiEndpoints, ImmutableArray<IpAddress> ApiHosts, ImmutableArray<IpAddress> Store)
{
    public static ControlPlaneAddresses None { get; } = new([], [], []);

    /// <summary>The addresses that are on the host network, each with its purpose.</summary>
    public IEnumerable<KeyValuePair<IpAddress, string>> Without(ImmutableArray<Cidr> serviceCidrs)
    {
        // The API server's ClusterIP is always the first of its range.
        var apiServers = ApiHosts.Where(address => !serviceCidrs.Any(cidr => cidr.Size > 1 && cidr.At(1) == address)).Concat(ApiEndpoints);
        var store = Store.Where(address => !serviceCidrs.Any(cidr => cidr.Contains(address)));
        return
        [
            .. store.Select(address => KeyValuePair.Create(address, "an address of the cluster store")),
            .. apiServers.Select(address => KeyValuePair.Create(address, "an address of the API server")),
        ];
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ControlPlaneAddresses))]
internal sealed partial class ControlPlaneJson : JsonSerializerContext;
