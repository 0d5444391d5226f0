using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>A CustomResourceDefinition (apiextensions.k8s.io/v1), reduced to whether its kind is served.</summary>
public sealed record CustomResourceDefinitionObject(ObjectMeta Metadata, DefinitionSpec? Spec = null, DefinitionStatus? Status = null) : IApiObject
{
    public static ResourceKind<CustomResourceDefinitionObject> Resource { get; } = new("apiextensions.k8s.io", "v1", "CustomResourceDefinition",
        "customresourcedefinitions", IsNamespaced: false, KubernetesJson.Default.CustomResourceDefinitionObject);

    /// <summary>The versions of the kind that an API server serves if it is up to date.</summary>
    [JsonIgnore]
    public IEnumerable<string> ServedVersions => IsEstablished ? (Spec?.Versions ?? []).Where(v => v.Served).Select(v => v.Name) : [];

    private bool IsEstablished => Metadata.DeletionTimestamp is null && (Status?.Conditions ?? []).Any(c => c is { Type: "Established", Status: "True" });
}

public sealed record DefinitionSpec(ImmutableArray<DefinitionVersion>? Versions);

public sealed record DefinitionVersion(string Name, bool Served);

public sealed record DefinitionStatus(ImmutableArray<ObjectCondition>? Conditions);
