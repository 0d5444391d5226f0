using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.WhatIf;

public enum KindRole
{
    Policy,
    Namespace,
    Service,
    EndpointSlice,
    Workload,
    EgressAddress,
    Pool,
}

/// <summary>A kind of object whose changes are evaluated.</summary>
/// <param name="ShortName">As kubectl takes it; null if it has none.</param>
public sealed record EvaluatedKind(string Name, string Group, string Version, string Plural, KindRole Role, string? ShortName = null, bool IsNamespaced = true)
{
    public const string Deployment = nameof(Deployment), StatefulSet = nameof(StatefulSet), DaemonSet = nameof(DaemonSet), ReplicaSet = nameof(ReplicaSet),
        CronJob = nameof(CronJob), Job = nameof(Job), Pod = nameof(Pod), Service = nameof(Service), Namespace = nameof(Namespace);

    public const string FabricGroup = "fabric.cni.dev";

    public static ImmutableArray<EvaluatedKind> All { get; } =
    [
        new("NetworkPolicy", "networking.k8s.io", "v1", "networkpolicies", KindRole.Policy, "netpol"),
        new("ClusterNetworkPolicy", "policy.networking.k8s.io", "v1beta1", "clusternetworkpolicies", KindRole.Policy, "cnp", IsNamespaced: false),
        new("MultiNetworkPolicy", "k8s.cni.cncf.io", "v1beta1", "multi-networkpolicies", KindRole.Policy),
        new("TrafficPolicy", FabricGroup, "v1alpha1", "trafficpolicies", KindRole.Policy, "fpolicy"),
        new("ClusterTrafficPolicy", FabricGroup, "v1alpha1", "clustertrafficpolicies", KindRole.Policy, "fcpolicy", IsNamespaced: false),
        new(Namespace, "", "v1", "namespaces", KindRole.Namespace, "ns", IsNamespaced: false),
        new(Service, "", "v1", "services", KindRole.Service, "svc"),
        new("EndpointSlice", "discovery.k8s.io", "v1", "endpointslices", KindRole.EndpointSlice),
        new(Deployment, "apps", "v1", "deployments", KindRole.Workload, "deploy"),
        new(StatefulSet, "apps", "v1", "statefulsets", KindRole.Workload, "sts"),
        new(DaemonSet, "apps", "v1", "daemonsets", KindRole.Workload, "ds"),
        new(ReplicaSet, "apps", "v1", "replicasets", KindRole.Workload, "rs"),
        new(CronJob, "batch", "v1", "cronjobs", KindRole.Workload, "cj"),
        new(Job, "batch", "v1", "jobs", KindRole.Workload),
        new(Pod, "", "v1", "pods", KindRole.Workload, "po"),
        new("EgressAddress", FabricGroup, "v1alpha1", "egressaddresses", KindRole.EgressAddress, IsNamespaced: false),
        new("PodIPPool", FabricGroup, "v1alpha1", "podippools", KindRole.Pool, IsNamespaced: false),
    ];

    public string ApiVersion => Group.Length == 0 ? Version : $"{Group}/{Version}";

    /// <summary>The path of a workload's pod template. That of a Pod is empty.</summary>
    public ImmutableArray<string> TemplatePath => Name switch
    {
        Pod => [],
        CronJob => ["spec", "jobTemplate", "spec", "template"],
        _ => ["spec", "template"],
    };

    /// <returns>Null for any other kind, including one of the same name in another API group, such as Knative's Service.</returns>
    public static EvaluatedKind? Of(JsonElement manifest)
    {
        var (kind, apiVersion) = (Named(manifest.TextAt("kind")), manifest.TextAt("apiVersion"));
        var group = apiVersion?.Split('/') is [var name, _] ? name : "";
        // A policy with a wrong or missing version is reported, because its author expects Fabric to enforce it.
        var isMistakenPolicy = kind?.Role == KindRole.Policy && !group.Contains('.', StringComparison.Ordinal);
        return isMistakenPolicy || apiVersion is not null && group == kind?.Group ? kind : null;
    }

    public static EvaluatedKind? Named(string? kind) => All.FirstOrDefault(k => k.Name == kind);

    /// <summary>Finds a kind by a name that kubectl takes: <c>Deployment</c>, <c>deployments.apps</c> or <c>deploy</c>.</summary>
    public static EvaluatedKind? Parse(string text) => All.FirstOrDefault(kind => new[] { kind.Name, kind.Plural, kind.ShortName }.OfType<string>()
        .Any(name => text.Equals(name, StringComparison.OrdinalIgnoreCase) || text.Equals($"{name}.{kind.Group}", StringComparison.OrdinalIgnoreCase)));

    /// <param name="ns">The namespace of an object that specifies none.</param>
    public ObjectId IdOf(JsonElement manifest, string ns) => new(Name,
        !IsNamespaced ? null : manifest.TextAt("metadata", "namespace") is { Length: > 0 } given ? given : ns, manifest.TextAt("metadata", "name") ?? "");
}
