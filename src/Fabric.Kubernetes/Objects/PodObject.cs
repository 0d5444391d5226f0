using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>A Pod (core/v1), with only the fields that Fabric reads.</summary>
public sealed record PodObject(ObjectMeta Metadata, PodSpec? Spec = null, PodStatus? Status = null) : IApiObject
{
    public static ResourceKind<PodObject> Resource { get; } =
        new("", "v1", "Pod", "pods", IsNamespaced: true, KubernetesJson.Default.PodObject);
}

public sealed record PodSpec(
    string? NodeName = null, bool? HostNetwork = null, ImmutableArray<PodContainer>? Containers = null, ImmutableArray<PodContainer>? InitContainers = null,
    string? DnsPolicy = null, string? RuntimeClassName = null, string? ServiceAccountName = null, ImmutableArray<HostAlias>? HostAliases = null,
    PodDnsConfig? DnsConfig = null);

public sealed record HostAlias(string? Ip = null, ImmutableArray<string>? Hostnames = null);

public sealed record PodDnsConfig(
    ImmutableArray<string>? Nameservers = null, ImmutableArray<string>? Searches = null, ImmutableArray<NamedValue>? Options = null);

public sealed record NamedValue(string? Name = null, string? Value = null);

/// <param name="RestartPolicy"><c>Always</c> makes an init container a sidecar.</param>
public sealed record PodContainer(string? RestartPolicy = null, ImmutableArray<PodPort>? Ports = null, string? Name = null,
    ContainerProbe? ReadinessProbe = null, ProxyVariables? Env = null);

/// <summary>Both are null for a probe that runs a command or uses gRPC.</summary>
public sealed record ContainerProbe(ProbeTarget? HttpGet = null, ProbeTarget? TcpSocket = null);

/// <param name="Port">A number or a name.</param>
public sealed record ProbeTarget([property: JsonConverter(typeof(IntOrStringConverter))] string? Port = null, string? Path = null);

/// <param name="Protocol">TCP, UDP or SCTP; null: TCP.</param>
public sealed record PodPort(int? ContainerPort = null, string? Name = null, string? Protocol = null, int? HostPort = null, string? HostIP = null);

/// <param name="PodIPs">At most one of each family; the first is <paramref name="PodIP"/>.</param>
/// <param name="StartTime">When the kubelet acknowledged the pod.</param>
public sealed record PodStatus(string? Phase = null, string? PodIP = null, ImmutableArray<PodAddress>? PodIPs = null, DateTimeOffset? StartTime = null,
    string? Reason = null, ImmutableArray<PodCondition>? Conditions = null, ImmutableArray<ContainerStatus>? ContainerStatuses = null,
    ImmutableArray<ContainerStatus>? InitContainerStatuses = null);

public sealed record PodAddress(string? Ip = null);
