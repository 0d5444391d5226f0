using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Remoting;

/// <summary>JSON serialization of the lease values through which agents form their Akka cluster: who founded it, and who its members are.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true)]
[JsonSerializable(typeof(FoundingRecord))]
[JsonSerializable(typeof(SlotRecord))]
internal sealed partial class RemotingJson : JsonSerializerContext
{
    /// <summary>The common prefix of their lease names, so that one watch covers them all.</summary>
    public const string Prefix = "remoting/";

    /// <returns>Null if this version can't parse the value.</returns>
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
