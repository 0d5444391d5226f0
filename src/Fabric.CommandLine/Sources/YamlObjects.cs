using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Fabric.Kubernetes;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Fabric.CommandLine.Sources;

/// <summary>Reads the objects of a manifest as kubectl does: YAML or JSON, several documents, and lists of objects.</summary>
public static class YamlObjects
{
    /// <returns>Each object, with the 1-based number of its document.</returns>
    /// <exception cref="FormatException">The text is not valid YAML, or a document is not an object; the message gives the position.</exception>
    public static IEnumerable<(int Document, JsonElement Object)> Read(string text)
    {
        foreach (var (index, document) in YamlInput.Load(text).Index())
        {
            if (document.RootNode is YamlScalarNode { Value: null or "" })
                continue;
            if (document.RootNode is not YamlMappingNode)
                throw At(document.RootNode, "a document must be an object with apiVersion, kind and metadata");
            var output = new ArrayBufferWriter<byte>();
            using (var writer = new Utf8JsonWriter(output))
                Write(writer, document.RootNode);
            using var json = JsonDocument.Parse(output.WrittenMemory);
            foreach (var o in ObjectsIn(json.RootElement.Clone()))
                yield return (index + 1, o);
        }
    }

    /// <param name="file">A path, or <c>-</c> for standard input.</param>
    /// <exception cref="FormatException">The input is too long.</exception>
    public static Task<string> ReadTextAsync(string file, CancellationToken cancellationToken) =>
        Task.Run(() => file == "-" ? YamlInput.Read(Console.In) : YamlInput.ReadFile(file), cancellationToken).WaitAsync(cancellationToken);

    private static IEnumerable<JsonElement> ObjectsIn(JsonElement o) =>
        o.TryGetProperty("kind", out var kind) && kind.ValueKind == JsonValueKind.String && kind.GetString()!.EndsWith("List", StringComparison.Ordinal)
        && o.TryGetProperty("items", out var items) && items.ValueKind == JsonValueKind.Array
            ? items.EnumerateArray()
            : [o];

    // Each use of an alias is expanded, so a few lines could exhaust memory.
    private static void Write(Utf8JsonWriter writer, YamlNode node)
    {
        if (writer.BytesCommitted + writer.BytesPending > YamlInput.MaxLength)
            throw At(node, "the document is too large when its aliases are written out");
        switch (node)
        {
            case YamlMappingNode mapping:
                writer.WriteStartObject();
                foreach (var (key, value) in mapping.Children)
                {
                    writer.WritePropertyName((key as YamlScalarNode)?.Value ?? throw At(key, "a field's name must be text"));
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
        else if (text is "" or "~" or "null" or "Null" or "NULL")
            writer.WriteNullValue();
        else if (text.ToLowerInvariant() is "true" or "yes" or "on")
            writer.WriteBooleanValue(true);
        else if (text.ToLowerInvariant() is "false" or "no" or "off")
            writer.WriteBooleanValue(false);
        else if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var whole))
            writer.WriteNumberValue(whole);
        else if (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && double.IsFinite(number))
            writer.WriteNumberValue(number);
        else
            writer.WriteStringValue(text);
    }

    private static FormatException At(YamlNode node, string message) => new(string.Create(CultureInfo.InvariantCulture, $"line {node.Start.Line}: {message}"));
}
