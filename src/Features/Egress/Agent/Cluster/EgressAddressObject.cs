using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.Egress.Agent;

/// <summary>An EgressAddress (fabric.cni.dev/v1alpha1): pods that leave the cluster under a fixed address, wherever they run.</summary>
public sealed record EgressAddressObject(ObjectMeta Metadata, EgressAddressSpec? Spec = null, EgressAddressStatus? Status = null) : IApiObject
{
    public static ResourceKind<EgressAddressObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "EgressAddress", "egressaddresses", IsNamespaced: false, EgressObjectJson.Default.EgressAddressObject);
}

/// <param name="NamespaceSelector">The pods' namespaces; an empty one selects all. It can't be left out, so that nobody selects all pods by mistake.</param>
/// <param name="PodSelector">The pods in these namespaces; null or empty: all.</param>
/// <param name="Addresses">At most one of each family; null or empty: any of a pool.</param>
public sealed record EgressAddressSpec(
    ObjectSelector? NamespaceSelector = null, ObjectSelector? PodSelector = null, ImmutableArray<string>? Addresses = null);

/// <param name="ObservedGeneration">The generation of the spec that the other fields are about.</param>
/// <param name="Node">Who has the addresses now.</param>
public sealed record EgressAddressStatus(
    long? ObservedGeneration = null, ImmutableArray<string>? Addresses = null, string? Node = null, ImmutableArray<ObjectCondition>? Conditions = null);
