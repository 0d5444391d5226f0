using System.Collections.Immutable;

namespace Fabric.Kubernetes;

/// <summary>A CustomResourceDefinition (apiextensions.k8s.io/v1), reduced to whether its kind is served.</summary>
public sealed record CustomResourceDefinitionObject(ObjectMeta Metadata, DefinitionSpec? Spec = null, DefinitionStatus? Status = null) : IApiObject
{
    public static ResourceKind<CustomResourceDefinitionObject> Resource { get; } = new("apiextensions.k8s.io", "v1", "CustomResourceDefinition",
        "customresourcedefinitions", IsNamespaced: false, KubernetesJson.Default.CustomResourceDefinitionObject);

    /// <summary>Whether an API server that is up to date serves this version of the kind.</summary>
    public bool Serves(string version) => Metadata.DeletionTimestamp is null && (Spec?.Versions ?? []).Any(v => v.Name == version && v.Served)
        && (Status?.Conditions ?? []).Any(c => c is { Type: "Established", Status: "True" });
}

public sealed record DefinitionSpec(ImmutableArray<DefinitionVersion>? Versions);

public sealed record DefinitionVersion(string Name, bool Served);

public sealed record DefinitionStatus(ImmutableArray<ObjectCondition>? Conditions);
