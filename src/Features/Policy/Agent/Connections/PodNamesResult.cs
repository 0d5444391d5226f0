using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary><c>/v1/pod-names</c>, for other agents: the pods that have the addresses in <c>address</c>, or had them in the last minutes.</summary>
/// <param name="Pods">Pods with the same address are ordered newest first.</param>
public sealed record PodNamesResult(ImmutableArray<PodAddressOwner> Pods)
{
    public const string Path = "/v1/pod-names";
}

/// <summary>A pod that has, or recently had, an address.</summary>
/// <param name="Network">Null for the default network.</param>
public sealed record PodAddressOwner(NetworkName? Network, TrafficEnd Pod)
{
    /// <summary>The time since the pod released the address; null if it still has it. A duration needs no synchronized clocks.</summary>
    public TimeSpan? GoneFor { get; init; }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(PodNamesResult))]
public sealed partial class PodNamesJson : JsonSerializerContext;
