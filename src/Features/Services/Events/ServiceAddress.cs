using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>A Service address, written as <c>10.96.0.10</c>, <c>external 192.0.2.7</c> or <c>loadbalancer 192.0.2.8</c>.</summary>
[JsonConverter(typeof(ParsableJsonConverter<ServiceAddress>))]
public readonly record struct ServiceAddress(IpAddress Address, ServiceAddressKind Kind = ServiceAddressKind.Cluster) : ITextValue<ServiceAddress>
{
    private const string External = "external ";
    private const string LoadBalancer = "loadbalancer ";

    public static ServiceAddress Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var result) ? result : throw new FormatException($"'{s}' is not ADDRESS, external ADDRESS or loadbalancer ADDRESS");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out ServiceAddress result)
    {
        var (kind, prefix) = s.StartsWith(External, StringComparison.Ordinal) ? (ServiceAddressKind.External, External.Length)
            : s.StartsWith(LoadBalancer, StringComparison.Ordinal) ? (ServiceAddressKind.LoadBalancer, LoadBalancer.Length)
            : (ServiceAddressKind.Cluster, 0);
        var isAddress = IpAddress.TryParse(s[prefix..], provider, out var address);
        result = isAddress ? new ServiceAddress(address, kind) : default;
        return isAddress;
    }

    public override string ToString() => Kind switch
    {
        ServiceAddressKind.External => $"{External}{Address}",
        ServiceAddressKind.LoadBalancer => $"{LoadBalancer}{Address}",
        _ => Address.ToString(),
    };
}

/// <summary>Where a Service's address comes from.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<ServiceAddressKind>))]
public enum ServiceAddressKind : byte
{
    /// <summary>One of its <c>clusterIPs</c>.</summary>
    [JsonStringEnumMemberName("clusterIP")]
    Cluster,

    /// <summary>One of its <c>externalIPs</c>, which the external network routes to the nodes.</summary>
    [JsonStringEnumMemberName("externalIP")]
    External,

    /// <summary>A load balancer address from its status, with <c>ipMode</c> VIP or unset.</summary>
    [JsonStringEnumMemberName("loadBalancer")]
    LoadBalancer,
}
