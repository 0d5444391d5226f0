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
        return JsonElement.Parse(output.WrittenSpan);
    }

    /// <summary>An error with the node's line.</summary>
    public static FormatException ErrorAt(YamlNode node, string message) =>
        new(string.Create(CultureInfo.InvariantCulture, $"line {node.Start.Line}: {message}"));

    internal static bool IsNull(YamlNode node) => node is YamlScalarNode scalar && YamlScalars.ValueOf(scalar) is null;

    /// <summary>A mapping's fields, with those of its merge key. As in kubectl, a later key overrides, and so does the first merged mapping.</summary>
    internal static OrderedDictionary<string, YamlNode> Fields(YamlMappingNode mapping)
    {
        var fields = new OrderedDictionary<string, YamlNode>();
        foreach (var (key, value) in mapping.Children)
        {
            if (key is not YamlScalarNode { Style: ScalarStyle.Plain, Value: "<<" })
            {
                fields[NameOf(key)] = value;
                continue;
            }
            foreach (var source in (value as YamlSequenceNode)?.Children.Reverse() ?? [value])
            {
                foreach (var (name, merged) in Fields(
                    source as YamlMappingNode ?? throw ErrorAt(key, "<< must be followed by a mapping or a list of mappings")))
                    fields[name] = merged;
            }
        }
        return fields;
    }

    private static string NameOf(YamlNode key) => (key is YamlScalarNode scalar ? YamlScalars.ValueOf(scalar) : null) switch
    {
        string text => text,
        bool flag => flag ? "true" : "false",
        IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
        _ => throw ErrorAt(key, "a field's name must be text"),
    };

    // Escape sequences make JSON longer than the values that the budget has counted.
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

    private static void Write(Utf8JsonWriter writer, YamlScalarNode scalar)
    {
        switch (YamlScalars.ValueOf(scalar))
        {
            case string text:
                writer.WriteStringValue(text);
                break;
            case bool flag:
                writer.WriteBooleanValue(flag);
                break;
            case long integer:
                writer.WriteNumberValue(integer);
                break;
            case double number:
                writer.WriteNumberValue(number);
                break;
            default:
                writer.WriteNullValue();
                break;
        }
    }
}
