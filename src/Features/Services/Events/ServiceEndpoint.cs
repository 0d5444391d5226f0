using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>
/// A Service endpoint, written as <c>10.244.2.5:8080</c> or <c>[fd00::5]:8080</c>, followed where applicable by <c>local</c> or <c>only-local</c>, and
/// <c>terminating</c>.
/// </summary>
/// <remarks>A pod, which may be on the host network, or an address outside the cluster. It is never loopback, link-local or multicast.</remarks>
[JsonConverter(typeof(ParsableJsonConverter<ServiceEndpoint>))]
public readonly record struct ServiceEndpoint(IpAddress Address, ushort Port, EndpointUse Use = EndpointUse.Cluster)
    : IComparable<ServiceEndpoint>, ITextValue<ServiceEndpoint>
{
    private const string Local = " local";
    private const string OnlyLocal = " only-local";
    private const string Terminating = " terminating";

    /// <summary>Whether connections under <see cref="TrafficPolicy.Cluster"/> may use it.</summary>
    public bool IsForCluster => (Use & EndpointUse.Cluster) != 0;

    /// <summary>Whether it is on this node, and connections under <see cref="TrafficPolicy.Local"/> may use it.</summary>
    public bool IsLocal => (Use & EndpointUse.Local) != 0;

    /// <summary>It is terminating, and is used because no other endpoint is ready.</summary>
    public bool IsTerminating => (Use & EndpointUse.Terminating) != 0;

    public static ServiceEndpoint Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) => TryParse(s, provider, out var result)
        ? result
        : throw new FormatException($"'{s}' is not ADDRESS:PORT [local|only-local] [terminating]");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out ServiceEndpoint result)
    {
        result = default;
        var state = TrimSuffix(ref s, Terminating) ? EndpointUse.Terminating : EndpointUse.None;
        var locality = TrimSuffix(ref s, OnlyLocal) ? EndpointUse.Local
            : TrimSuffix(ref s, Local) ? EndpointUse.Cluster | EndpointUse.Local
            : EndpointUse.Cluster;
        var colon = s.LastIndexOf(':');
        if (colon < 1 || !ushort.TryParse(s[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var port))
            return false;
        var host = s[..colon];
        var isV6 = host[0] == '[' && host[^1] == ']';
        if (!IpAddress.TryParse(isV6 ? host[1..^1] : host, provider, out var address) || address.IsV6 != isV6)
            return false;
        result = new ServiceEndpoint(address, port, locality | state);
        return true;
    }

    /// <summary>Compares by address and port, which identify an endpoint within its Service port.</summary>
    public int CompareTo(ServiceEndpoint other)
    {
        var byAddress = Address.CompareTo(other.Address);
        return byAddress != 0 ? byAddress : Port.CompareTo(other.Port);
    }

    public override string ToString()
    {
        var locality = IsForCluster ? IsLocal ? Local : "" : OnlyLocal;
        var state = IsTerminating ? Terminating : "";
        return Address.IsV6
            ? string.Create(CultureInfo.InvariantCulture, $"[{Address}]:{Port}{locality}{state}")
            : string.Create(CultureInfo.InvariantCulture, $"{Address}:{Port}{locality}{state}");
    }

    private static bool TrimSuffix(ref ReadOnlySpan<char> s, string suffix)
    {
        var hasSuffix = s.EndsWith(suffix, StringComparison.Ordinal);
        s = hasSuffix ? s[..^suffix.Length] : s;
        return hasSuffix;
    }
}

/// <summary>The connections for which a node may choose an endpoint. At least one of the first two flags is set.</summary>
[Flags]
public enum EndpointUse : byte
{
    None = 0,

    /// <summary>Under <see cref="TrafficPolicy.Cluster"/>.</summary>
    Cluster = 1,

    /// <summary>Under <see cref="TrafficPolicy.Local"/>. All endpoints on this node have it, whether or not their Service has that policy.</summary>
    Local = 2,

    /// <summary>It is terminating but still serving.</summary>
    Terminating = 4,
}
