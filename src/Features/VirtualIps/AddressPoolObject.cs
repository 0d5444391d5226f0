using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.VirtualIps;

/// <summary>An AddressPool (fabric.cni.dev/v1alpha1): addresses that the cluster may assign to Services and other objects.</summary>
public sealed record AddressPoolObject(ObjectMeta Metadata, AddressPoolSpec? Spec = null, AddressPoolStatus? Status = null) : IApiObject
{
    public static ResourceKind<AddressPoolObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "AddressPool", "addresspools", IsNamespaced: false, AddressPoolJson.Default.AddressPoolObject);

    /// <summary>A pool that selects only other kinds of objects matches no Service.</summary>
    [JsonIgnore]
    public bool IsForServices => Spec?.EgressSelector is null || SelectsServices;

    [JsonIgnore]
    public bool SelectsServices => Spec is { Namespaces.IsEmpty: false } or { ServiceSelector: not null };
}

/// <param name="Addresses">Each a CIDR, FIRST-LAST or a single address.</param>
/// <param name="Namespaces">The namespaces whose Services may use the addresses; null or empty: all.</param>
/// <param name="ServiceSelector">Selects the Services that may use them; null or empty: all.</param>
/// <param name="EgressSelector">Selects the objects that may use them as source addresses of pods; empty: all.</param>
/// <param name="Priority">If several pools match an object, the one with the highest priority is used first; null: 0.</param>
/// <param name="NodeSelector">The nodes that may announce the addresses; null or empty: all.</param>
/// <param name="Interfaces">The interfaces on which they may be announced, the preferred one first; null or empty: the one whose subnet has them.</param>
/// <param name="AutoAssign">False: only for objects that request the pool or one of its addresses.</param>
/// <remarks>A pool that selects objects of one kind and does not mention the other is for that kind only.</remarks>
public sealed record AddressPoolSpec(ImmutableArray<string>? Addresses = null, ImmutableArray<string>? Namespaces = null,
    ObjectSelector? ServiceSelector = null, ObjectSelector? EgressSelector = null, int? Priority = null, ObjectSelector? NodeSelector = null,
    ImmutableArray<string>? Interfaces = null, bool? AutoAssign = null);

/// <param name="ObservedGeneration">The generation of the spec that the other fields are about.</param>
/// <param name="Used">How many of its addresses are in use.</param>
/// <param name="Free">How many addresses are available now.</param>
public sealed record AddressPoolStatus(
    long? ObservedGeneration = null, int? Used = null, long? Free = null, ImmutableArray<ObjectCondition>? Conditions = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(AddressPoolObject))]
internal sealed partial class AddressPoolJson : JsonSerializerContext;
