namespace Fabric.Kubernetes;

/// <summary>A Namespace (core/v1): only its metadata is read.</summary>
public sealed record NamespaceObject(ObjectMeta Metadata) : IApiObject
{
    public static ResourceKind<NamespaceObject> Resource { get; } =
        new("", "v1", "Namespace", "namespaces", IsNamespaced: false, KubernetesJson.Default.NamespaceObject);
}
