using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.VirtualIps;

/// <summary>An object of metallb.io/v1beta1, or a Namespace.</summary>
public sealed record MetalLbObject(string? Kind, MetalLbMetadata? Metadata, MetalLbSpec? Spec);

public sealed record MetalLbMetadata(string? Name, ImmutableSortedDictionary<string, string>? Labels);

/// <summary>The fields of all of MetalLB's kinds.</summary>
public sealed record MetalLbSpec(
    ImmutableArray<string>? Addresses = null, bool? AutoAssign = null, bool AvoidBuggyIPs = false, ServiceAllocation? ServiceAllocation = null,
    ImmutableArray<string>? IpAddressPools = null, ImmutableArray<ObjectSelector>? IpAddressPoolSelectors = null,
    ImmutableArray<ObjectSelector>? NodeSelectors = null, ImmutableArray<ObjectSelector>? ServiceSelectors = null, ImmutableArray<string>? Interfaces = null,
    ImmutableArray<string>? Peers = null, ImmutableArray<JsonElement>? Communities = null, long? LocalPref = null, int? AggregationLength = null,
    int? AggregationLengthV6 = null, long? MyASN = null, long? PeerASN = null, string? DynamicASN = null, string? PeerAddress = null, string? Interface = null,
    long? PeerPort = null, string? HoldTime = null, string? SourceAddress = null, string? RouterID = null, string? Password = null,
    MetalLbMetadata? PasswordSecret = null, string? BfdProfile = null, bool EbgpMultiHop = false, bool EnableGracefulRestart = false,
    bool? DualStackAddressFamily = null, string? Vrf = null, long? ReceiveInterval = null, long? TransmitInterval = null, long? DetectMultiplier = null,
    long? LocalASN = null, string? KeepaliveTime = null, bool? DisableMP = null);

/// <param name="Priority">The lowest is used first, and 0 last.</param>
public sealed record ServiceAllocation(int Priority = 0, ImmutableArray<string>? Namespaces = null, ImmutableArray<ObjectSelector>? NamespaceSelectors = null,
    ImmutableArray<ObjectSelector>? ServiceSelectors = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = false,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(MetalLbObject))]
public sealed partial class MetalLbJson : JsonSerializerContext;
