using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.VirtualIps;

/// <summary>An AddressPool (fabric.cni.dev/v1alpha1): addresses that the cluster may assign to Services and other objects.</summary>
public sealed record AddressPoolObject(ObjectMeta Metadata, AddressPoolSpec? Spec = null, AddressPoolStatus? Status = null) : IApiObject
{
    public static ResourceKind<AddressPoolObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "AddressPool", "addresspools", IsNamespaced: false, AddressPoolJson.Default.AddressPoolObject);
}

/// <param name="Addresses">Each a CIDR, FIRST-LAST or a single address.</param>
/// <param name="Namespaces">Whose Services may have the addresses; null or empty: all.</param>
/// <param name="ServiceSelector">Which Services may have them, by their labels; null or empty: all.</param>
/// <param name="EgressSelector">Which objects may have them as source addresses of pods, by their labels; an empty one: all.</param>
/// <param name="Priority">Of several pools for an object, the one with the highest gives first; null: 0.</param>
/// <param name="NodeSelector">The nodes that may announce the addresses; null or empty: all.</param>
/// <param name="Interfaces">The interfaces on which they may be announced, the preferred one first; null or empty: the one whose subnet has them.</param>
/// <param name="AutoAssign">False: only for objects that request the pool or one of its addresses.</param>
/// <remarks>A pool that says of one kind who may have its addresses, and nothing of the other, is for that kind only.</remarks>
public sealed record AddressPoolSpec(ImmutableArray<string>? Addresses = null, ImmutableArray<string>? Namespaces = null,
    ObjectSelector? ServiceSelector = null, ObjectSelector? EgressSelector = null, int? Priority = null, ObjectSelector? NodeSelector = null,
    ImmutableArray<string>? Interfaces = null, bool? AutoAssign = null);

/// <param name="ObservedGeneration">The generation of the spec that the other fields are about.</param>
/// <param name="Used">How many of its addresses are in use.</param>
/// <param name="Free">How many it can give now.</param>
public sealed record AddressPoolStatus(
    long? ObservedGeneration = null, int? Used = null, long? Free = null, ImmutableArray<ObjectCondition>? Conditions = null);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false,
    Converters = [typeof(WholeSeconds)])]
[JsonSerializable(typeof(AddressPoolObject))]
internal sealed partial class AddressPoolJson : JsonSerializerContext;
