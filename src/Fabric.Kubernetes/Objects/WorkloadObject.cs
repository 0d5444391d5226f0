using System.Collections.Immutable;

namespace Fabric.Kubernetes;

/// <summary>A Deployment or a StatefulSet (apps/v1), with what tells why it has no pods.</summary>
public sealed record WorkloadObject(ObjectMeta Metadata, WorkloadSpec? Spec = null, WorkloadStatus? Status = null) : IApiObject
{
    public static ResourceKind<WorkloadObject> Deployments { get; } =
        new("apps", "v1", "Deployment", "deployments", IsNamespaced: true, KubernetesJson.Default.WorkloadObject);

    public static ResourceKind<WorkloadObject> StatefulSets { get; } =
        new("apps", "v1", "StatefulSet", "statefulsets", IsNamespaced: true, KubernetesJson.Default.WorkloadObject);
}

public sealed record WorkloadSpec(int? Replicas = null, WorkloadTemplate? Template = null);

public sealed record WorkloadTemplate(ObjectMeta? Metadata = null);

public sealed record WorkloadStatus(ImmutableArray<ObjectCondition>? Conditions = null);
