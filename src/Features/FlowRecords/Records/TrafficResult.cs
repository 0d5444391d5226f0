using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary><c>/v1/traffic</c>: a node's flow records of a time range, one for each flow.</summary>
/// <param name="Records">
/// Denied and audited flows first, then those with failed attempts, then the largest. Some may match the filter only once merged with the peer node's record.
/// </param>
/// <param name="Omitted">The number of flows omitted because of the limit, whether they match the filter or not.</param>
/// <param name="Losses">The time ranges in which the records are incomplete or estimated.</param>
/// <param name="Denials">The minutes with denied connections, if the query asks for them.</param>
public sealed record TrafficResult(
    NodeName Node, ImmutableArray<TrafficRecord> Records, [property: JsonPropertyName("leftOut")] int Omitted,
    ImmutableArray<TrafficLoss> Losses, ImmutableArray<DeniedMinute> Denials)
{
    public const string Path = "/v1/traffic";
}

/// <param name="Last">The time of the minute's last denied packet.</param>
public readonly record struct DeniedMinute(DateTimeOffset Last, long Connections);

/// <summary>As in <see cref="AdminJson"/>, every property is always present.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(TrafficResult))]
public sealed partial class TrafficJson : JsonSerializerContext;

/// <summary>The stored form of a flow omits null values.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TrafficFlow))]
public sealed partial class StoredTrafficJson : JsonSerializerContext;
