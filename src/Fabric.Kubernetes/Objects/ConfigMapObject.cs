using System.Collections.Immutable;

namespace Fabric.Kubernetes;

/// <summary>A ConfigMap (core/v1). Fabric only reads these.</summary>
public sealed record ConfigMapObject(ObjectMeta Metadata, ImmutableSortedDictionary<string, string>? Data = null) : IApiObject
{
    public static ResourceKind<ConfigMapObject> Resource { get; } =
        new("", "v1", "ConfigMap", "configmaps", IsNamespaced: true, KubernetesJson.Default.ConfigMapObject);
}
