using System.Buffers;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Copies stored JSON, and redacts each string according to the .NET type that it was serialized from.</summary>
/// <remarks>Working on the JSON rather than on objects preserves the stored format. Strings of unknown type are redacted as free text.</remarks>
internal sealed class PayloadRedactor(Redaction redaction)
{
    private readonly Dictionary<JsonTypeInfo, Dictionary<string, Field>> _fields = [];

    /// <param name="type">Null if it is not known.</param>
    public ReadOnlyMemory<byte> Redact(ReadOnlyMemory<byte> payload, JsonTypeInfo? type)
    {
        using var document = JsonDocument.Parse(payload);
        var output = new ArrayBufferWriter<byte>(payload.Length + 64);
        using (var writer = new Utf8JsonWriter(output, new JsonWriterOptions { SkipValidation = true }))
            Write(writer, document.RootElement, Field.Of(type, null));
        return output.WrittenMemory;
    }

    private void Write(Utf8JsonWriter writer, JsonElement value, Field field)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (var property in value.EnumerateObject())
                    WriteProperty(writer, property, value, field);
                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                var element = field.Element();
                foreach (var item in value.EnumerateArray())
                    WriteItem(writer, item, element);
                writer.WriteEndArray();
                break;
            case JsonValueKind.String:
                writer.WriteStringValue(redaction.RedactValue(value.GetString()!, field.Json?.Type, field.Values));
                break;
            case JsonValueKind.Number when field.Values == Sensitive.FlowId && value.TryGetInt64(out var id):
                writer.WriteNumberValue(redaction.RedactFlowId(id));
                break;
            default:
                value.WriteTo(writer);
                break;
        }
    }

    private void WriteItem(Utf8JsonWriter writer, JsonElement item, Field field)
    {
        if (field.Json?.Type != typeof(AddressRange) || !AddressRange.TryParse($"{item}", null, out var range))
        {
            Write(writer, item, field);
            return;
        }
        foreach (var part in redaction.RedactRange(range))
            writer.WriteStringValue($"{part}");
    }

    private void WriteProperty(Utf8JsonWriter writer, JsonProperty property, JsonElement owner, Field parent)
    {
        if (parent.Json is { Kind: JsonTypeInfoKind.Dictionary, KeyType: { } key })
        {
            writer.WritePropertyName(redaction.RedactKey(property.Name, key, parent.Keys == Sensitive.Text ? Field.KindOf(key) : parent.Keys));
            Write(writer, property.Value, parent.Element());
        }
        else if (Find(parent.Json, property.Name, owner) is { } field)
        {
            writer.WritePropertyName(property.Name);
            Write(writer, property.Value, field);
        }
        else
        {
            writer.WritePropertyName(redaction.RedactIdentifier(property.Name));
            Write(writer, property.Value, Field.Unknown);
        }
    }

    private Field? Find(JsonTypeInfo? type, string name, JsonElement owner)
    {
        if (type is not { Kind: JsonTypeInfoKind.Object })
            return null;
        if (type.Type == typeof(ClusterEventObserved) && name == "payload" && owner.TryGetProperty("manifest", out var manifest))
            return Field.Of(StoredTypes.Find($"{manifest}"), null);
        if (!_fields.TryGetValue(type, out var fields))
        {
            _fields[type] = fields = type.Properties.Where(p => p.Get is not null).ToDictionary(p => p.Name, p =>
                Field.Of(IsReason(p) ? null : InfoOf(type, p.PropertyType), Field.DeclarationOf(p.AttributeProvider)));
        }
        return fields.GetValueOrDefault(name) ?? (type.Type == typeof(NodeState) && StoredTypes.FindSlice(name) is { } slice ? Field.Of(slice, null) : null);
    }

    /// <summary>A reason is free text even if it has one word, such as "removed".</summary>
    private static bool IsReason(JsonPropertyInfo property) => property.Name == "reason" && property.PropertyType == typeof(string);

    private static JsonTypeInfo? InfoOf(JsonTypeInfo owner, Type? type) =>
        type is not null && owner.Options.TryGetTypeInfo(Nullable.GetUnderlyingType(type) ?? type, out var info) ? info : null;

    /// <summary>A value's JSON type and redaction rules. The elements of a collection inherit its rules.</summary>
    private sealed record Field(JsonTypeInfo? Json, Sensitive Values, Sensitive Keys)
    {
        public static Field Unknown { get; } = new(null, Sensitive.Text, Sensitive.Text);

        public static Field Of(JsonTypeInfo? json, RedactAttribute? declared) =>
            new(json, declared?.Values is { } kind and not Sensitive.Text ? kind : KindOf(json?.Type), declared?.Keys ?? Sensitive.Text);

        public static RedactAttribute? DeclarationOf(ICustomAttributeProvider? member) =>
            member?.GetCustomAttributes(typeof(RedactAttribute), inherit: true).OfType<RedactAttribute>().FirstOrDefault();

        /// <summary>Value types, such as addresses and enums, have a fixed syntax and never contain a pod name.</summary>
        public static Sensitive KindOf(Type? type) => DeclarationOf(type)?.Values
            ?? (type is { IsValueType: true, IsGenericType: false } && type != typeof(JsonElement) ? Sensitive.Identifier : Sensitive.Text);

        public Field Element() => Json is null ? this : Of(InfoOf(Json, Json.ElementType), new RedactAttribute(Values) { Keys = Keys });
    }
}
