using System.Buffers;
using System.Globalization;
using System.Text.Json;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Fabric.Kubernetes;

/// <summary>Interprets the nodes of <see cref="YamlInput"/> as kubectl does, which converts YAML 1.1 to JSON.</summary>
public static class YamlJson
{
    /// <exception cref="FormatException">JSON can't express the node, or it is too large.</exception>
    public static JsonElement Convert(YamlNode node)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output))
            Write(writer, node);
        using var json = JsonDocument.Parse(output.WrittenMemory);
        return json.RootElement.Clone();
    }

    /// <summary>An error with the node's line.</summary>
    public static FormatException ErrorAt(YamlNode node, string message) =>
        new(string.Create(CultureInfo.InvariantCulture, $"line {node.Start.Line}: {message}"));

    internal static bool IsNull(YamlNode node) => node is YamlScalarNode { Style: ScalarStyle.Plain, Value: null or "" or "~" or "null" or "Null" or "NULL" };

    /// <summary>A mapping's fields, with those of its merge key. Its own fields take precedence, then those of the first merged mapping.</summary>
    internal static OrderedDictionary<string, YamlNode> Fields(YamlMappingNode mapping)
    {
        var fields = new OrderedDictionary<string, YamlNode>();
        foreach (var (key, value) in mapping.Children)
        {
            if (key is not YamlScalarNode { Style: ScalarStyle.Plain, Value: "<<" })
            {
                fields[(key as YamlScalarNode)?.Value ?? throw ErrorAt(key, "a field's name must be text")] = value;
                continue;
            }
            foreach (var source in (value as YamlSequenceNode)?.Children ?? [value])
            {
                foreach (var (name, merged) in Fields(
                    source as YamlMappingNode ?? throw ErrorAt(key, "<< must be followed by a mapping or a list of mappings")))
                    fields.TryAdd(name, merged);
            }
        }
        return fields;
    }

    // Each use of an alias is expanded, so a few lines could exhaust memory.
    private static void Write(Utf8JsonWriter writer, YamlNode node)
    {
        if (writer.BytesCommitted + writer.BytesPending > YamlInput.MaxLength)
            throw ErrorAt(node, "the document is too large when its aliases are expanded");
        switch (node)
        {
            case YamlMappingNode mapping:
                writer.WriteStartObject();
                foreach (var (key, value) in Fields(mapping))
                {
                    writer.WritePropertyName(key);
                    Write(writer, value);
                }
                writer.WriteEndObject();
                break;
            case YamlSequenceNode sequence:
                writer.WriteStartArray();
                foreach (var item in sequence.Children)
                    Write(writer, item);
                writer.WriteEndArray();
                break;
            default:
                Write(writer, (YamlScalarNode)node);
                break;
        }
    }

    /// <summary>Writes the value as kubectl would send it: an unquoted scalar may be a number, a boolean or null (YAML 1.1).</summary>
    private static void Write(Utf8JsonWriter writer, YamlScalarNode scalar)
    {
        var text = scalar.Value ?? "";
        if (scalar.Style != ScalarStyle.Plain)
            writer.WriteStringValue(text);
        else if (IsNull(scalar))
            writer.WriteNullValue();
        else if (text.ToLowerInvariant() is "true" or "yes" or "on")
            writer.WriteBooleanValue(true);
        else if (text.ToLowerInvariant() is "false" or "no" or "off")
            writer.WriteBooleanValue(false);
        else if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var integer))
            writer.WriteNumberValue(integer);
        else if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && double.IsFinite(number))
            writer.WriteNumberValue(number);
        else
            writer.WriteStringValue(text);
    }
}
