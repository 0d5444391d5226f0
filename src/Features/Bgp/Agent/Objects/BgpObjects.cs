using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Bgp.Agent;

/// <summary>A BGPPeer (fabric.cni.dev/v1alpha1). Its CustomResourceDefinition describes the fields.</summary>
internal sealed record BgpPeerObject(ObjectMeta Metadata, BgpPeerSpec? Spec = null, BgpObjectStatus? Status = null) : IApiObject
{
    public static ResourceKind<BgpPeerObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "BGPPeer", "bgppeers", IsNamespaced: false, BgpObjectJson.Default.BgpPeerObject);
}

internal sealed record BgpPeerSpec(
    ObjectSelector? NodeSelector = null,
    string? Address = null,
    string? Interface = null,
    long? Port = null,
    long? PeerASN = null,
    long? LocalASN = null,
    long? EbgpMultihop = null,
    long? HoldTimeSeconds = null,
    ImmutableArray<string>? Families = null,
    SecretKeyRef? PasswordSecret = null,
    GracefulRestartSpec? GracefulRestart = null,
    BfdSpec? Bfd = null,
    ImmutableArray<ReceiveSpec>? Receive = null);

internal sealed record SecretKeyRef(string? Name = null, string? Key = null);

internal sealed record GracefulRestartSpec(long? RestartTimeSeconds = null);

internal sealed record BfdSpec(long? IntervalMilliseconds = null, long? Multiplier = null);

internal sealed record ReceiveSpec(string? Prefix = null, long? MaxLength = null);

/// <summary>A BGPAdvertisement (fabric.cni.dev/v1alpha1). Its CustomResourceDefinition describes the fields.</summary>
internal sealed record BgpAdvertisementObject(ObjectMeta Metadata, BgpAdvertisementSpec? Spec = null, BgpObjectStatus? Status = null) : IApiObject
{
    public static ResourceKind<BgpAdvertisementObject> Resource { get; } =
        new("fabric.cni.dev", "v1alpha1", "BGPAdvertisement", "bgpadvertisements", IsNamespaced: false, BgpObjectJson.Default.BgpAdvertisementObject);
}

internal sealed record BgpAdvertisementSpec(
    ImmutableArray<string>? Advertise = null,
    ObjectSelector? NodeSelector = null,
    ObjectSelector? PeerSelector = null,
    ObjectSelector? ServiceSelector = null,
    ImmutableArray<string>? AddressPools = null,
    ImmutableArray<string>? Communities = null,
    long? LocalPreference = null,
    long? AsPathPrepend = null,
    ImmutableArray<string>? PodIPPools = null);

internal sealed record BgpObjectStatus(long? ObservedGeneration = null, ImmutableArray<ObjectCondition>? Conditions = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(BgpPeerObject))]
[JsonSerializable(typeof(BgpAdvertisementObject))]
internal sealed partial class BgpObjectJson : JsonSerializerContext;
