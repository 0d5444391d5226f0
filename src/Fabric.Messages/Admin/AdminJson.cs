using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The JSON format of the admin API. Null properties are written too, so that jq finds them.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(StatusResult))]
[JsonSerializable(typeof(MembersResult))]
[JsonSerializable(typeof(NetworksResult))]
[JsonSerializable(typeof(MeshResult))]
[JsonSerializable(typeof(PortsResult))]
[JsonSerializable(typeof(IpsResult))]
[JsonSerializable(typeof(FlowsResult))]
[JsonSerializable(typeof(ActorsResult))]
[JsonSerializable(typeof(DiffResult))]
[JsonSerializable(typeof(Verification))]
[JsonSerializable(typeof(EventEntry))]
[JsonSerializable(typeof(AdminOperationResult))]
[JsonSerializable(typeof(AdminError))]
[JsonSerializable(typeof(UnresponsiveNode))]
[JsonSerializable(typeof(string))]
public sealed partial class AdminJson : JsonSerializerContext;

/// <summary>A time as RFC 3339 in UTC with milliseconds: <c>2026-05-04T03:02:01.000Z</c>.</summary>
public sealed class Rfc3339TimeConverter : JsonConverter<DateTimeOffset>
{
    public const string Format = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";

    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TryGetDateTimeOffset(out var time) ? time : throw new JsonException("a time must be in the form of RFC 3339, like 2026-05-04T03:02:01Z");

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(Text(value));

    public static string Text(DateTimeOffset time) => time.UtcDateTime.ToString(Format, CultureInfo.InvariantCulture);
}
