using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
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
        return string.Join("---\n", objects.Select(o => yaml.Serialize(ToPlainObject(o))));
    }

    /// <summary>Converts JSON to dictionaries, lists and scalars, which the YAML serializer supports.</summary>
    private static object? ToPlainObject(JsonNode? node) => node switch
    {
        JsonObject members => members.ToDictionary(m => m.Key, m => ToPlainObject(m.Value)),
        JsonArray items => items.Select(ToPlainObject).ToList(),
        _ => node?.GetValueKind() switch
        {
            JsonValueKind.Number => long.Parse(node.ToJsonString(), CultureInfo.InvariantCulture),
            JsonValueKind.True or JsonValueKind.False => (bool)node,
            _ => (string?)node,
        },
    };
}
