using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>A Service (core/v1): only its status is written, by patches.</summary>
public sealed record ServiceObject(ObjectMeta Metadata, ServiceSpec? Spec = null, ServiceStatus? Status = null) : IApiObject
{
    /// <summary>The label of a Service that the default Service proxy ignores.</summary>
    public const string ProxyNameLabel = "service.kubernetes.io/service-proxy-name";

    public static ResourceKind<ServiceObject> Resource { get; } =
        new("", "v1", "Service", "services", IsNamespaced: true, ServiceJson.Default.ServiceObject);
}

/// <param name="Type">ClusterIP, NodePort, LoadBalancer or ExternalName; null: ClusterIP.</param>
/// <param name="ClusterIPs">One of each family; <c>None</c> for a headless Service, and none for an ExternalName.</param>
/// <param name="SessionAffinity">None or ClientIP; null: None.</param>
/// <param name="InternalTrafficPolicy">Cluster or Local; null: Cluster. The same for <paramref name="ExternalTrafficPolicy"/>.</param>
/// <param name="HealthCheckNodePort">Null or 0: none.</param>
/// <param name="LoadBalancerClass">The load balancer implementation; null for the cluster's default.</param>
/// <param name="LoadBalancerIP">The requested address.</param>
public sealed record ServiceSpec(
    string? Type = null,
    ImmutableArray<string>? ClusterIPs = null,
    ImmutableArray<ServicePort>? Ports = null,
    ImmutableArray<string>? ExternalIPs = null,
    string? SessionAffinity = null,
    SessionAffinityConfig? SessionAffinityConfig = null,
    string? InternalTrafficPolicy = null,
    string? ExternalTrafficPolicy = null,
    int? HealthCheckNodePort = null,
    ImmutableArray<string>? LoadBalancerSourceRanges = null,
    string? LoadBalancerClass = null,
    string? LoadBalancerIP = null,
    ImmutableSortedDictionary<string, string>? Selector = null,
    string? ExternalName = null,
    string? ClusterIP = null,
    string? IpFamilyPolicy = null,
    string? TrafficDistribution = null);

/// <param name="Name">May be null if the Service has only one port.</param>
/// <param name="Protocol">TCP, UDP or SCTP; null: TCP.</param>
/// <param name="NodePort">Null or 0: none. Only a Service has it, not an EndpointSlice.</param>
/// <param name="TargetPort">A number, or the name of a container's port. Only a Service has it.</param>
public sealed record ServicePort(int? Port = null, string? Name = null, string? Protocol = null, int? NodePort = null,
    [property: JsonConverter(typeof(IntOrStringConverter))] string? TargetPort = null);

public sealed record SessionAffinityConfig(ClientIpConfig? ClientIP = null);

/// <param name="TimeoutSeconds">1 to 86,400; null: 10,800.</param>
public sealed record ClientIpConfig(int? TimeoutSeconds = null);

public sealed record ServiceStatus(LoadBalancerStatus? LoadBalancer = null);

public sealed record LoadBalancerStatus(ImmutableArray<LoadBalancerIngress>? Ingress = null);

/// <param name="Ip">Null if the load balancer has only a host name.</param>
/// <param name="IpMode">
/// With <c>Proxy</c>, packets arrive addressed to a node. With <c>VIP</c> or null, they arrive addressed to the load balancer's IP.
/// </param>
public sealed record LoadBalancerIngress(string? Ip = null, string? IpMode = null, string? Hostname = null);

/// <summary>An EndpointSlice (discovery.k8s.io/v1). Fabric only reads these.</summary>
/// <param name="AddressType">IPv4, IPv6 or FQDN.</param>
public sealed record EndpointSliceObject(
    ObjectMeta Metadata, string? AddressType = null, ImmutableArray<SliceEndpoint>? Endpoints = null, ImmutableArray<ServicePort>? Ports = null) : IApiObject
{
    /// <summary>The label that names the Service.</summary>
    public const string ServiceNameLabel = "kubernetes.io/service-name";

    public static ResourceKind<EndpointSliceObject> Resource { get; } =
        new("discovery.k8s.io", "v1", "EndpointSlice", "endpointslices", IsNamespaced: true, ServiceJson.Default.EndpointSliceObject);
}

/// <param name="Addresses">Only the first address is used.</param>
public sealed record SliceEndpoint(
    ImmutableArray<string>? Addresses = null, EndpointConditions? Conditions = null, string? NodeName = null, EndpointHints? Hints = null);

/// <param name="Ready">Null means true.</param>
/// <param name="Serving">Defaults to <paramref name="Ready"/>.</param>
/// <param name="Terminating">Null means false.</param>
public sealed record EndpointConditions(bool? Ready = null, bool? Serving = null, bool? Terminating = null);

/// <summary>Topology hints: the zones and nodes whose clients should prefer the endpoint.</summary>
public sealed record EndpointHints(ImmutableArray<TopologyHint>? ForZones = null, ImmutableArray<TopologyHint>? ForNodes = null);

public sealed record TopologyHint(string? Name = null);

/// <summary>A ServiceCIDR (networking.k8s.io/v1, Kubernetes 1.33). Fabric only reads these.</summary>
public sealed record ServiceCidrObject(ObjectMeta Metadata, ServiceCidrSpec? Spec = null) : IApiObject
{
    public static ResourceKind<ServiceCidrObject> Resource { get; } =
        new("networking.k8s.io", "v1", "ServiceCIDR", "servicecidrs", IsNamespaced: false, ServiceJson.Default.ServiceCidrObject);

    /// <summary>Whether the API server has created it from its <c>--service-cluster-ip-range</c>.</summary>
    [JsonIgnore]
    public bool IsDefault => Metadata.Name == "kubernetes";

    public ImmutableArray<Cidr> Ranges() =>
        [.. (Spec?.Cidrs ?? []).Select(Cidr.ParseOrNull).OfType<Cidr>()];
}

public sealed record ServiceCidrSpec(ImmutableArray<string>? Cidrs = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(ServiceObject))]
[JsonSerializable(typeof(EndpointSliceObject))]
[JsonSerializable(typeof(ServiceCidrObject))]
internal sealed partial class ServiceJson : JsonSerializerContext;
