using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>Writes a value as the string that its own parser reads; also as a dictionary's key.</summary>
public sealed class ParsableJsonConverter<T> : JsonConverter<T>
    where T : ISpanParsable<T>
{
    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType != JsonTokenType.String)
            throw new JsonException($"a {typeof(T).Name} is a string, not {reader.TokenType}");
        return Parse(ref reader);
    }

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());

    public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Parse(ref reader);

    public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WritePropertyName(value.ToString()!);

    private static T Parse(ref Utf8JsonReader reader)
    {
        // Most values are short, and their parsers need no string.
        Span<char> buffer = stackalloc char[128];
        var text = reader.HasValueSequence || reader.ValueSpan.Length > buffer.Length ? reader.GetString().AsSpan() : buffer[..reader.CopyString(buffer)];
        try
        {
            return T.Parse(text, CultureInfo.InvariantCulture);
        }
        catch (FormatException e)
        {
            throw new JsonException(e.Message, e);
        }
    }
}
