using YamlDotNet.RepresentationModel;

namespace Fabric.Kubernetes;

/// <summary>The YAML configuration of a Kubernetes component, from its ConfigMap in <c>kube-system</c>.</summary>
internal sealed class ComponentConfiguration(string source, YamlNode root)
{
    /// <summary>The source object, for messages.</summary>
    public string Source { get; } = source;

    /// <returns>Null if the ConfigMap is missing, access is forbidden, or its content is not YAML.</returns>
    /// <exception cref="KubernetesException">The API server does not answer.</exception>
    public static async Task<ComponentConfiguration?> ReadAsync(IKubernetesReader api, string name, string key, CancellationToken cancellationToken)
    {
        try
        {
            var map = await api.GetAsync(ConfigMapObject.Resource, "kube-system", name, cancellationToken);
            return YamlInput.Load(map.Data?.GetValueOrDefault(key) ?? "") is [var document, ..]
                ? new ComponentConfiguration($"ConfigMap kube-system/{name}", document.RootNode) : null;
        }
        catch (Exception e) when (e is KubernetesException { Fault: ApiFault.NotFound or ApiFault.Forbidden } or FormatException)
        {
            return null;
        }
    }

    /// <summary>The value at a path of keys; null if it is missing or empty.</summary>
    public string? Text(params string[] path) => TextOf(path.Aggregate((YamlNode?)root, Child));

    /// <summary>One of kubeadm's <c>extraArgs</c>, which are a mapping up to v1beta3, and a list of names and values since.</summary>
    public string? ExtraArgument(string component, string name) => Child(Child(root, component), "extraArgs") switch
    {
        YamlSequenceNode list => TextOf(Child(list.LastOrDefault(item => TextOf(Child(item, "name")) == name), "value")),
        var mapping => TextOf(Child(mapping, name)),
    };

    private static YamlNode? Child(YamlNode? node, string key) => node is YamlMappingNode map && map.Children.TryGetValue(key, out var child) ? child : null;

    private static string? TextOf(YamlNode? node) => node is YamlScalarNode { Value: { Length: > 0 } text and not "null" } ? text : null;
}
