using System.Text;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Writes objects as YAML, to be read in a failure and given to kubectl.</summary>
internal static class Yaml
{
    public static string Of(IEnumerable<JsonObject> objects) => string.Join("---\n", objects.Select(o => Block(o, 0)));

    private static string Block(JsonNode node, int indent)
    {
        var text = new StringBuilder();
        var margin = new string(' ', indent);
        if (node is JsonObject fields)
        {
            foreach (var (name, value) in fields)
                text.Append(margin).Append(Scalar(name)).Append(':').Append(Value(value, indent + 2));
        }
        else
        {
            // An item's first line stands behind its dash, which takes the place of two blanks.
            foreach (var item in node.AsArray())
                text.Append(margin).Append("- ").Append(IsBlock(item) ? Block(item!, indent + 2).TrimStart(' ') : $"{Inline(item)}\n");
        }
        return text.ToString();
    }

    private static string Value(JsonNode? value, int indent) => IsBlock(value) ? $"\n{Block(value!, indent)}" : $" {Inline(value)}\n";

    private static bool IsBlock(JsonNode? node) => node is JsonObject { Count: > 0 } or JsonArray { Count: > 0 };

    private static string Inline(JsonNode? node) => node is JsonValue value && value.TryGetValue<string>(out var text) ? Scalar(text)
        : node?.ToJsonString() ?? "null";

    // Whatever is not surely a plain word is written as JSON does, which YAML reads.
    private static string Scalar(string text) =>
        text.Length > 0 && char.IsAsciiLetter(text[0]) && text.All(c => char.IsAsciiLetterOrDigit(c) || "-./_".Contains(c, StringComparison.Ordinal))
            && text is not ("true" or "false" or "null" or "yes" or "no" or "on" or "off" or "y" or "n")
            ? text
            : JsonValue.Create(text).ToJsonString();
}
