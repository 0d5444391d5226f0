using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Policy;

public static class PolicyKinds
{
    public static ImmutableArray<ResourceKind> All { get; } =
    [
        NetworkPolicyObject.Resource, ClusterNetworkPolicyObject.Resource, MultiNetworkPolicyObject.Resource, TrafficPolicyObject.Resource,
        ClusterTrafficPolicyObject.Resource,
    ];

    /// <returns>Null if it is not a kind of policy.</returns>
    public static ResourceKind? Named(string kind) => All.FirstOrDefault(resource => resource.Kind == kind);
}

/// <summary>A NetworkPolicy (networking.k8s.io/v1).</summary>
/// <param name="Spec">The raw JSON. <see cref="PolicyReader"/> parses it, so that an invalid field affects no other field or object.</param>
public sealed record NetworkPolicyObject(ObjectMeta Metadata, JsonElement? Spec = null) : IApiObject
{
    public static ResourceKind<NetworkPolicyObject> Resource { get; } = new(
        "networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies", IsNamespaced: true, PolicyObjectJson.Default.NetworkPolicyObject);
}

/// <summary>A ClusterNetworkPolicy (policy.networking.k8s.io).</summary>
/// <param name="Spec"><inheritdoc cref="NetworkPolicyObject" path="/param[@name='Spec']"/></param>
public sealed record ClusterNetworkPolicyObject(ObjectMeta Metadata, JsonElement? Spec = null) : IApiObject
{
    public static ResourceKind<ClusterNetworkPolicyObject> Resource { get; } = new(
        "policy.networking.k8s.io", "v1beta1", "ClusterNetworkPolicy", "clusternetworkpolicies", IsNamespaced: false,
        PolicyObjectJson.Default.ClusterNetworkPolicyObject) { Versions = ["v1beta1", "v1alpha2"] };
}

/// <summary>A MultiNetworkPolicy (k8s.cni.cncf.io/v1beta1).</summary>
/// <param name="Spec"><inheritdoc cref="NetworkPolicyObject" path="/param[@name='Spec']"/></param>
public sealed record MultiNetworkPolicyObject(ObjectMeta Metadata, JsonElement? Spec = null) : IApiObject
{
    public static ResourceKind<MultiNetworkPolicyObject> Resource { get; } = new(
        "k8s.cni.cncf.io", "v1beta1", "MultiNetworkPolicy", "multi-networkpolicies", IsNamespaced: true,
        PolicyObjectJson.Default.MultiNetworkPolicyObject);
}

/// <summary>A TrafficPolicy (fabric.cni.dev/v1alpha1).</summary>
/// <param name="Spec"><inheritdoc cref="NetworkPolicyObject" path="/param[@name='Spec']"/></param>
public sealed record TrafficPolicyObject(ObjectMeta Metadata, JsonElement? Spec = null) : IApiObject
{
    public static ResourceKind<TrafficPolicyObject> Resource { get; } = new(
        "fabric.cni.dev", "v1alpha1", "TrafficPolicy", "trafficpolicies", IsNamespaced: true, PolicyObjectJson.Default.TrafficPolicyObject);
}

/// <summary>A ClusterTrafficPolicy (fabric.cni.dev/v1alpha1).</summary>
/// <param name="Spec"><inheritdoc cref="NetworkPolicyObject" path="/param[@name='Spec']"/></param>
public sealed record ClusterTrafficPolicyObject(ObjectMeta Metadata, JsonElement? Spec = null) : IApiObject
{
    public static ResourceKind<ClusterTrafficPolicyObject> Resource { get; } = new(
        "fabric.cni.dev", "v1alpha1", "ClusterTrafficPolicy", "clustertrafficpolicies", IsNamespaced: false,
        PolicyObjectJson.Default.ClusterTrafficPolicyObject);
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(NetworkPolicyObject))]
[JsonSerializable(typeof(ClusterNetworkPolicyObject))]
[JsonSerializable(typeof(MultiNetworkPolicyObject))]
[JsonSerializable(typeof(TrafficPolicyObject))]
[JsonSerializable(typeof(ClusterTrafficPolicyObject))]
internal sealed partial class PolicyObjectJson : JsonSerializerContext;
