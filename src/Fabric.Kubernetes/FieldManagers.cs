using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fabric.Kubernetes;

/// <summary>The newest entries of an object's <c>managedFields</c>, without those for its status.</summary>
/// <param name="Time">In whole seconds.</param>
/// <param name="Names">The field managers that wrote in that second, one per line.</param>
[JsonConverter(typeof(FieldManagersConverter))]
public sealed record FieldManagers(DateTimeOffset Time, string Names)
{
    /// <summary>The field manager that has changed the object since an earlier version; null if that can't be determined.</summary>
    /// <remarks>A write that only removes fields leaves no entry. The API server writes "unknown" for a client without a name.</remarks>
    public string? WriterSince(FieldManagers? before)
    {
        var added = Names.Split('\n').Except(before?.Time == Time ? before.Names.Split('\n') : []).ToArray();
        return !(before?.Time > Time) && added is [not "unknown" and var only] ? only : null;
    }
}

/// <summary>Skips the lists of fields, which are most of an object. Writes one empty entry, which clears the list (Kubernetes, "Server-Side Apply").</summary>
public sealed class FieldManagersConverter : JsonConverter<FieldManagers>
{
    public override FieldManagers? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        FieldManagers? newest = null;
        var entries = reader;
        reader.TrySkip();
        if (entries.TokenType != JsonTokenType.StartArray)
            return null;
        while (entries.Read() && entries.TokenType == JsonTokenType.StartObject)
        {
            if (ReadEntry(ref entries) is { } entry && !(newest?.Time > entry.Time))
                newest = newest?.Time == entry.Time ? entry with { Names = $"{newest.Names}\n{entry.Names}" } : entry;
        }
        return newest;
    }

    public override void Write(Utf8JsonWriter writer, FieldManagers value, JsonSerializerOptions options) => writer.WriteRawValue("[{}]");

    private static FieldManagers? ReadEntry(ref Utf8JsonReader reader)
    {
        var (name, time, isSubresource) = ((string?)null, default(DateTimeOffset), false);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var (isName, isTime) = (reader.ValueTextEquals("manager"u8), reader.ValueTextEquals("time"u8));
            isSubresource |= reader.ValueTextEquals("subresource"u8);
            reader.Read();
            if (reader.TokenType != JsonTokenType.String)
                reader.TrySkip();
            else if (isName)
                name = reader.GetString();
            else if (isTime)
                reader.TryGetDateTimeOffset(out time);
        }
        return name is null || isSubresource ? null : new FieldManagers(time, name);
    }
}
