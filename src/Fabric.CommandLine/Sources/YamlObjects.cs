using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using YamlDotNet.RepresentationModel;

namespace Fabric.CommandLine.Sources;

/// <summary>Reads the objects of a manifest as kubectl does: YAML or JSON, several documents, and lists of objects.</summary>
public static class YamlObjects
{
    /// <summary>Above that of any kind and API version.</summary>
    private const int MaxTypeLength = 320;

    private static readonly string[] s_listFields = ["apiVersion", "kind", "metadata", "items"];

    /// <returns>Each object, with the 1-based numbers of its document and of that document's first line.</returns>
    /// <exception cref="FormatException">The text is not valid YAML, or a document is not an object; the message gives the position.</exception>
    public static IEnumerable<(int Document, JsonElement Object, long Line)> Read(string text, YamlBudget? budget = null) =>
        ReadDocuments(text, budget).Select(found => found.Json.ValueKind == JsonValueKind.Object ? found
            : throw new FormatException($"line {found.Line}: a document must be an object with fields"));

    /// <summary>As <see cref="Read"/>, but a document may also be a list or a scalar.</summary>
    public static IEnumerable<(int Document, JsonElement Json, long Line)> ReadDocuments(string text, YamlBudget? budget) =>
        from entry in YamlInput.Load(text, budget).Index()
        let root = entry.Item.RootNode
        where root is not YamlScalarNode { Value: null or "" or "null" or "~" }
        from json in ObjectsIn(YamlJson.Convert(root), root)
        select (entry.Index + 1, json, root.Start.Line);

    /// <param name="file">A path, or <c>-</c> for standard input.</param>
    /// <exception cref="FormatException">The input is too long.</exception>
    public static Task<string> ReadTextAsync(string file, CancellationToken cancellationToken) =>
        Task.Run(() => file == "-" ? YamlInput.Read(Console.In) : YamlInput.ReadFile(file), cancellationToken).WaitAsync(cancellationToken);

    private static IEnumerable<JsonElement> ObjectsIn(JsonElement json, YamlNode document)
    {
        var (kind, version) = (json.TextAt("kind") ?? "", json.TextAt("apiVersion"));
        var hasItems = json.At("items") is { ValueKind: JsonValueKind.Array };
        if (kind != "List" && !(hasItems && kind.EndsWith("List", StringComparison.Ordinal)))
            return [json];
        if (json.FieldsAt().Select(field => field.Name).Except(s_listFields).Any() || !hasItems && json.At("items") is not null)
            throw YamlJson.ErrorAt(document, "a List must have only apiVersion, kind, metadata and the list items: check their spelling and indentation");
        var isTyped = kind != "List" && version is not null && kind.Length + version.Length <= MaxTypeLength;
        return json.ItemsAt("items").SelectMany(item => ObjectsIn(isTyped ? WithType(item, version!, kind[..^"List".Length]) : item, document));
    }

    /// <summary>The API server leaves out the kind of the items in a list such as ServiceList.</summary>
    private static JsonElement WithType(JsonElement item, string version, string kind)
    {
        if (item.ValueKind != JsonValueKind.Object || item.At("kind") is not null || item.At("items") is not null)
            return item;
        var typed = JsonObject.Create(item)!;
        (typed["apiVersion"], typed["kind"]) = (version, kind);
        return JsonElement.Parse(typed.ToJsonString());
    }
}
