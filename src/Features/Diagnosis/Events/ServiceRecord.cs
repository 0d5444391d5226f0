using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>The recorded fields of a Kubernetes Service, regardless of which proxy serves it.</summary>
/// <param name="Addresses">The ClusterIPs first. Empty for a headless Service and an ExternalName.</param>
/// <param name="Selector">As <c>KEY=VALUE,…</c>; null if it has none.</param>
/// <param name="SourceRanges">The clients of its LoadBalancer IPs; null for all.</param>
public sealed record ServiceRecord(
    [property: Redact(Sensitive.Namespace)] string Namespace, [property: Redact(Sensitive.Service)] string Name,
    ImmutableArray<ServiceAddress> Addresses, ImmutableArray<PortRecord> Ports,
    [property: Redact(Sensitive.Selector)] string? Selector = null, [property: Redact(Sensitive.Domain)] string? ExternalName = null,
    TrafficPolicy InternalPolicy = TrafficPolicy.Cluster, TrafficPolicy ExternalPolicy = TrafficPolicy.Cluster, ImmutableArray<Cidr>? SourceRanges = null,
    bool IsClusterDns = false)
{
    [JsonIgnore]
    public string Key => $"{Namespace}/{Name}";
}

/// <summary>A port of a Service or an EndpointSlice. They are matched by name and protocol.</summary>
public sealed record PortRecord([property: Redact(Sensitive.Port)] string Name, byte Protocol, ushort Port, ushort NodePort = 0,
    [property: Redact(Sensitive.Port)] string? TargetPort = null);

/// <summary>An EndpointSlice.</summary>
public sealed record SliceRecord(
    [property: Redact(Sensitive.Namespace)] string Namespace, [property: Redact(Sensitive.Service)] string Name,
    [property: Redact(Sensitive.Service)] string Service, ImmutableArray<PortRecord> Ports, ImmutableArray<EndpointRecord> Endpoints)
{
    [JsonIgnore]
    public string Key => $"{Namespace}/{Name}";
}

/// <param name="Hints">Null if it has none, and in the records of earlier releases.</param>
public readonly record struct EndpointRecord(IpAddress Address, EndpointState State, TopologyHints? Hints = null);

[JsonConverter(typeof(JsonStringEnumConverter<EndpointState>))]
public enum EndpointState : byte
{
    [JsonStringEnumMemberName("ready")]
    Ready,

    /// <summary>It is still serving, and gets connections if no endpoint is ready.</summary>
    [JsonStringEnumMemberName("terminating")]
    Terminating,

    [JsonStringEnumMemberName("unready")]
    Unready,
}
