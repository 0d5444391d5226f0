using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Cli;

/// <summary>An object of metallb.io/v1beta1, or a Namespace.</summary>
internal sealed record MetalLbObject(string? Kind, MetalLbMetadata? Metadata, MetalLbSpec? Spec);

internal sealed record MetalLbMetadata(string? Name, ImmutableSortedDictionary<string, string>? Labels);

/// <summary>The fields of an IPAddressPool, and those of an L2Advertisement or BGPAdvertisement.</summary>
internal sealed record MetalLbSpec(
    ImmutableArray<string>? Addresses = null, bool? AutoAssign = null, bool AvoidBuggyIPs = false, ServiceAllocation? ServiceAllocation = null,
    ImmutableArray<string>? IpAddressPools = null, ImmutableArray<ObjectSelector>? IpAddressPoolSelectors = null,
    ImmutableArray<ObjectSelector>? NodeSelectors = null, ImmutableArray<ObjectSelector>? ServiceSelectors = null, ImmutableArray<string>? Interfaces = null);

/// <param name="Priority">The lowest is used first, and 0 last.</param>
internal sealed record ServiceAllocation(int Priority = 0, ImmutableArray<string>? Namespaces = null, ImmutableArray<ObjectSelector>? NamespaceSelectors = null,
    ImmutableArray<ObjectSelector>? ServiceSelectors = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(MetalLbObject))]
internal sealed partial class MetalLbJson : JsonSerializerContext;
