using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary><c>/v1/bgp</c>: this node's BGP sessions, and the routes that it advertises.</summary>
/// <param name="Conditions">The current problems; empty for a past time.</param>
public sealed record BgpResult(DateTimeOffset At, NodeName Node, ImmutableArray<BgpSession> Sessions, ImmutableArray<BgpRouteEntry> Routes,
    ImmutableArray<string> Conditions, AsOfInfo? AsOf = null) : IPointInTimeResult;

/// <param name="Object">The object that owns the address, such as <c>Service shop/web</c>.</param>
public sealed record BgpRouteEntry(Cidr Prefix, BgpRouteKind Kind, string Object, ImmutableArray<string> Advertisements, ImmutableArray<BgpTarget> Targets);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(BgpResult))]
public sealed partial class BgpResultJson : JsonSerializerContext;
