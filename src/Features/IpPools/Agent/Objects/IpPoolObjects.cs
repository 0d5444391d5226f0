using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.IpPools.Agent;

/// <summary>A PodIPPool. Its CustomResourceDefinition describes the fields.</summary>
public sealed record PodIPPoolObject(ObjectMeta Metadata, PodIPPoolSpec? Spec = null, PodIPPoolStatus? Status = null) : IApiObject
{
    public static ResourceKind<PodIPPoolObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "PodIPPool", "podippools", IsNamespaced: false, IpPoolObjectJson.Default.PodIPPoolObject);
}

public sealed record PodIPPoolSpec(
    ImmutableArray<PodIPPoolSubnet>? Subnets = null,
    string? Allocation = null,
    ObjectSelector? NamespaceSelector = null,
    ObjectSelector? PodSelector = null,
    ObjectSelector? NodeSelector = null,
    bool? AutoAssign = null,
    bool? Overflow = null,
    int? Priority = null,
    bool? Masquerade = null,
    bool? AllowStaticAddresses = null);

public sealed record PodIPPoolSubnet(string? Cidr = null, int? BlockPrefixLength = null);

public sealed record PodIPPoolStatus(
    long? ObservedGeneration = null, ImmutableArray<string>? Subnets = null, long? Used = null, long? Free = null, long? PodsOutside = null,
    ImmutableArray<ObjectCondition>? Conditions = null);

/// <summary>A PodIPClaim. Its CustomResourceDefinition describes the fields.</summary>
public sealed record PodIPClaimObject(ObjectMeta Metadata, PodIPClaimSpec? Spec = null, PodIPClaimStatus? Status = null) : IApiObject
{
    public static ResourceKind<PodIPClaimObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "PodIPClaim", "podipclaims", IsNamespaced: true, IpPoolObjectJson.Default.PodIPClaimObject);
}

public sealed record PodIPClaimSpec(string? Pool = null, ImmutableArray<string>? Addresses = null);

public sealed record PodIPClaimStatus(long? ObservedGeneration = null, ImmutableArray<string>? Addresses = null, string? Mac = null, string? Pod = null,
    string? Node = null, WaitingPod? Waiting = null, ImmutableArray<ObjectCondition>? Conditions = null);

/// <summary>A pod that can't get a claim yet. Its node writes this again while it keeps trying.</summary>
public sealed record WaitingPod(string? Pod = null, string? Uid = null, string? Node = null, string? LastAttemptTime = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PodIPPoolObject))]
[JsonSerializable(typeof(PodIPClaimObject))]
internal sealed partial class IpPoolObjectJson : JsonSerializerContext;
