namespace Fabric.Kubernetes;

/// <summary>A CustomResourceDefinition (apiextensions.k8s.io/v1): only its existence matters.</summary>
public sealed record CustomResourceDefinitionObject(ObjectMeta Metadata) : IApiObject
{
    public static ResourceKind<CustomResourceDefinitionObject> Resource { get; } = new("apiextensions.k8s.io", "v1", "CustomResourceDefinition",
        "customresourcedefinitions", IsNamespaced: false, KubernetesJson.Default.CustomResourceDefinitionObject);
}
