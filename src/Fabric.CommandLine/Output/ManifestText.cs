using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.Serialization;

namespace Fabric.CommandLine.Output;

/// <summary>Formats Kubernetes objects for kubectl apply: YAML documents, or a JSON List.</summary>
public static class ManifestText
{
    public static string Format(IEnumerable<JsonObject> objects, bool isJson)
    {
        if (isJson)
            return $"{new JsonObject { ["apiVersion"] = "v1", ["kind"] = "List", ["items"] = new JsonArray([.. objects]) }.ToJsonString()}\n";
        var yaml = new SerializerBuilder().WithQuotingNecessaryStrings(quoteYaml1_1Strings: true).Build();
        // The serializer writes a tab literally, even in double quotes.
        return string.Join("---\n", objects.Select(o => yaml.Serialize(ToPlainObject(o)))).Replace("\t", @"\t", StringComparison.Ordinal);
    }

    /// <summary>Converts JSON to dictionaries, lists and scalars, which the YAML serializer supports.</summary>
    private static object? ToPlainObject(JsonNode? node) => node switch
    {
        JsonObject members => members.ToDictionary(m => QuoteIfNeeded(m.Key)!, m => ToPlainObject(m.Value)),
        JsonArray items => items.Select(ToPlainObject).ToList(),
        _ => node?.GetValueKind() switch
        {
            JsonValueKind.Number => long.Parse(node.ToJsonString(), CultureInfo.InvariantCulture),
            JsonValueKind.True or JsonValueKind.False => (bool)node,
            _ => QuoteIfNeeded((string?)node),
        },
    };

    /// <summary>YAML reads escape sequences only in double quotes, and other styles would keep a value's line breaks.</summary>
    private static object? QuoteIfNeeded(string? text) =>
        text is not null && (text.Any(Printable.NeedsEscape) || YamlScalars.NeedsQuotes(text)) ? new QuotedText(text) : text;

    private sealed class QuotedText(string text) : IYamlConvertible
    {
        public void Read(IParser parser, Type expectedType, ObjectDeserializer nestedObjectDeserializer) => throw new NotSupportedException();

        public void Write(IEmitter emitter, ObjectSerializer nestedObjectSerializer) =>
            emitter.Emit(new Scalar(AnchorName.Empty, TagName.Empty, text, ScalarStyle.DoubleQuoted, isPlainImplicit: false, isQuotedImplicit: true));
    }
}
