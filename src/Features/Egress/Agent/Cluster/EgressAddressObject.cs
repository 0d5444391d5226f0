using System.Collections.Immutable;
using Fabric.Kubernetes;

namespace Fabric.Egress.Agent;

/// <summary>An EgressAddress (fabric.cni.dev/v1alpha1): gives the selected pods a fixed egress IP, whichever node they run on.</summary>
public sealed record EgressAddressObject(ObjectMeta Metadata, EgressAddressSpec? Spec = null, EgressAddressStatus? Status = null) : IApiObject
{
    public static ResourceKind<EgressAddressObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "EgressAddress", "egressaddresses", IsNamespaced: false, EgressObjectJson.Default.EgressAddressObject);
}

/// <param name="NamespaceSelector">The pods' namespaces; an empty selector matches all. It is required, so that all pods are not selected by mistake.</param>
/// <param name="PodSelector">The pods in these namespaces; null or empty: all.</param>
/// <param name="Addresses">At most one of each family; null or empty: any address from a pool.</param>
public sealed record EgressAddressSpec(
    ObjectSelector? NamespaceSelector = null, ObjectSelector? PodSelector = null, ImmutableArray<string>? Addresses = null);

/// <param name="ObservedGeneration">The generation of the spec that the other fields are about.</param>
/// <param name="Node">The node that currently holds the addresses.</param>
public sealed record EgressAddressStatus(
    long? ObservedGeneration = null, ImmutableArray<string>? Addresses = null, string? Node = null, ImmutableArray<ObjectCondition>? Conditions = null);
