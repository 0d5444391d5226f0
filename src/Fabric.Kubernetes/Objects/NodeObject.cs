using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>A Node (core/v1): only patched by Fabric, never replaced.</summary>
public sealed record NodeObject(ObjectMeta Metadata, NodeSpec? Spec = null, NodeStatus? Status = null) : IApiObject
{
    public static ResourceKind<NodeObject> Resource { get; } =
        new("", "v1", "Node", "nodes", IsNamespaced: false, KubernetesJson.Default.NodeObject);

    /// <summary>The node's InternalIP and ExternalIP addresses.</summary>
    public ImmutableArray<IpAddress> IpAddresses() =>
    [
        .. (Status?.Addresses ?? []).Where(a => a.Type is "InternalIP" or "ExternalIP")
            .Select(a => IpAddress.ParseOrNull(a.Address)).OfType<IpAddress>(),
    ];

    /// <summary>With this taint an operator confirms that a node is shut down (Kubernetes, "Non-graceful node shutdown handling").</summary>
    public const string OutOfServiceTaint = "node.kubernetes.io/out-of-service";

    public bool HasTaint(string key) => Spec?.Taints?.Any(taint => taint.Key == key) == true;

    /// <summary>The cluster autoscaler puts it on a node that it is about to delete.</summary>
    public const string DeletionTaint = "ToBeDeletedByClusterAutoscaler";
}

/// <param name="PodCIDRs">At most one of each family, given by the cluster's allocator if it has one.</param>
public sealed record NodeSpec(ImmutableArray<string>? PodCIDRs = null, ImmutableArray<Taint>? Taints = null);

/// <param name="Effect">NoSchedule, PreferNoSchedule or NoExecute.</param>
public sealed record Taint(string Key, string? Value = null, string? Effect = null);

/// <param name="Capacity">Resource name → quantity as text.</param>
public sealed record NodeStatus(
    ImmutableArray<NodeAddress>? Addresses = null,
    ImmutableArray<ObjectCondition>? Conditions = null,
    ImmutableSortedDictionary<string, string>? Capacity = null,
    NodeInfo? NodeInfo = null);

/// <param name="ContainerRuntimeVersion">As <c>containerd://2.1.4</c>.</param>
public sealed record NodeInfo(string? ContainerRuntimeVersion = null);

/// <param name="Type">InternalIP, ExternalIP, Hostname, …</param>
public sealed record NodeAddress(string Type, string Address);
