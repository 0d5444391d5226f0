using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using YamlDotNet.RepresentationModel;

namespace Fabric.CommandLine.Sources;

/// <summary>Reads the objects of a manifest as kubectl does: YAML or JSON, several documents, and lists of objects.</summary>
public static class YamlObjects
{
    private static readonly string[] s_extensions = [".yaml", ".yml", ".json"];

    /// <summary>Symbolic links are followed, so the depth is limited. Hidden folders such as .git are skipped.</summary>
    private static readonly EnumerationOptions s_subfolders = new() { RecurseSubdirectories = true, MaxRecursionDepth = 16, IgnoreInaccessible = false };

    /// <summary>The YAML and JSON files in a folder and its subfolders, sorted. Any other name is returned as it is.</summary>
    /// <exception cref="IOException">The name is a URL, or a folder can't be read.</exception>
    public static IEnumerable<string> FilesIn(string name)
    {
        if (name.Contains("://", StringComparison.Ordinal))
            throw new IOException("URLs are not read: download the file, or pipe it to -f -");
        if (!Directory.Exists(name))
            return [name];
        return Directory.GetFiles(name, "*", s_subfolders).Where(file => s_extensions.Contains(Path.GetExtension(file), StringComparer.OrdinalIgnoreCase))
            .Order(StringComparer.Ordinal);
    }

    /// <returns>Each object, with the 1-based numbers of its document and of that document's first line.</returns>
    /// <exception cref="FormatException">The text is not valid YAML, or a document is not an object; the message gives the position.</exception>
    public static IEnumerable<(int Document, JsonElement Object, long Line)> Read(string text)
    {
        foreach (var (index, document) in YamlInput.Load(text).Index())
        {
            if (document.RootNode is YamlScalarNode { Value: null or "" or "null" or "~" })
                continue;
            if (document.RootNode is not YamlMappingNode)
                throw YamlJson.ErrorAt(document.RootNode, "a document must be an object with apiVersion, kind and metadata");
            foreach (var o in ObjectsIn(YamlJson.Convert(document.RootNode)))
                yield return (index + 1, o, document.RootNode.Start.Line);
        }
    }

    /// <param name="file">A path, or <c>-</c> for standard input.</param>
    /// <exception cref="FormatException">The input is too long.</exception>
    public static Task<string> ReadTextAsync(string file, CancellationToken cancellationToken) =>
        Task.Run(() => file == "-" ? YamlInput.Read(Console.In) : YamlInput.ReadFile(file), cancellationToken).WaitAsync(cancellationToken);

    private static IEnumerable<JsonElement> ObjectsIn(JsonElement o) =>
        o.TryGetProperty("kind", out var kind) && kind.ValueKind == JsonValueKind.String && kind.GetString()!.EndsWith("List", StringComparison.Ordinal)
        && o.TryGetProperty("items", out var items) && items.ValueKind == JsonValueKind.Array
            ? items.EnumerateArray().SelectMany(item => item.ValueKind == JsonValueKind.Object ? ObjectsIn(WithKindOf(o, item)) : [item])
            : [o];

    /// <summary>The API server leaves out the kind of the items in a list such as ServiceList.</summary>
    private static JsonElement WithKindOf(JsonElement list, JsonElement item)
    {
        var kind = list.GetProperty("kind").GetString()![..^"List".Length];
        if (kind.Length == 0 || item.TryGetProperty("kind", out _) || !list.TryGetProperty("apiVersion", out var version))
            return item;
        var typed = JsonObject.Create(item)!;
        (typed["apiVersion"], typed["kind"]) = ($"{version}", kind);
        return JsonElement.Parse(typed.ToJsonString());
    }
}
