using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Remoting;

/// <summary>How the records by which a cluster forms are written.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true)]
[JsonSerializable(typeof(FoundingRecord))]
[JsonSerializable(typeof(SlotRecord))]
internal sealed partial class RemotingJson : JsonSerializerContext
{
    /// <summary>What the names of all their leases begin with, so that one watch brings them.</summary>
    public const string Prefix = "remoting/";

    /// <returns>Null if the value is none that this version knows.</returns>
    public static T? TryDecode<T>(ReadOnlyMemory<byte> value, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(value.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
