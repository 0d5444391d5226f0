using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Compatibility.Agent;

/// <summary>k-vswitch's description of a node. The object has the node's name.</summary>
public sealed record VSwitchConfigObject(ObjectMeta Metadata, VSwitchConfigSpec? Spec = null) : IApiObject
{
    public static ResourceKind<VSwitchConfigObject> Resource { get; } = new(
        "kvswitch.io", "v1alpha1", "VSwitchConfig", "vswitchconfigs", IsNamespaced: false, VSwitchConfigJson.Default.VSwitchConfigObject);
}

/// <param name="OverlayIP">The node's address for tunnels.</param>
/// <param name="OverlayType">vxlan or gre.</param>
public sealed record VSwitchConfigSpec(
    string? PodCIDR = null, string? ClusterCIDR = null, string? ServiceCIDR = null, string? OverlayIP = null, string? OverlayType = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(VSwitchConfigObject))]
internal sealed partial class VSwitchConfigJson : JsonSerializerContext;
