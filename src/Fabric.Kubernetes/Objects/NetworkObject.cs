using System.Collections.Immutable;

namespace Fabric.Kubernetes;

/// <summary>A Network (fabric.cni.dev/v1alpha1): the desired state of a virtual network.</summary>
public sealed record NetworkObject(ObjectMeta Metadata, NetworkSpec? Spec = null, NetworkStatus? Status = null) : IApiObject
{
    /// <summary>Keeps a deleted object until its network is gone.</summary>
    public const string Finalizer = "fabric.cni.dev/network";

    public static ResourceKind<NetworkObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "Network", "networks", IsNamespaced: false, KubernetesJson.Default.NetworkObject);
}

/// <param name="Vni">Null allocates the next VNI that has never been used.</param>
/// <param name="Subnets">One or two, of different families.</param>
/// <param name="Routed">Whether traffic is routed between this network and all other routed networks.</param>
/// <param name="NamespaceSelector">The namespaces whose pods may join.</param>
/// <param name="AllowStaticAddresses">Whether pods may choose their address and MAC.</param>
public sealed record NetworkSpec(long? Vni = null, ImmutableArray<NetworkSpecSubnet>? Subnets = null, bool? Routed = null,
    ObjectSelector? NamespaceSelector = null, bool? AllowStaticAddresses = null);

/// <param name="Gateway">Null: the first address.</param>
/// <param name="Excluded">Addresses and CIDRs that no pod gets.</param>
/// <param name="BlockPrefixLength">The prefix length of the blocks that nodes take; null: 26, or 120 for IPv6.</param>
public sealed record NetworkSpecSubnet(
    string? Cidr = null, string? Gateway = null, ImmutableArray<string>? Excluded = null, int? BlockPrefixLength = null);

/// <param name="ObservedGeneration">The generation of the spec that the other fields are about.</param>
/// <param name="Vni">The VNI of this object's network.</param>
/// <param name="Subnets">The CIDRs of the network.</param>
/// <param name="Nodes">The number of nodes with addresses in the network.</param>
public sealed record NetworkStatus(
    long? ObservedGeneration = null,
    long? Vni = null,
    ImmutableArray<string>? Subnets = null,
    int? Nodes = null,
    ImmutableArray<ObjectCondition>? Conditions = null);
