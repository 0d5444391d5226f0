using System.Text.Json;
using YamlDotNet.RepresentationModel;

namespace Fabric.Kubernetes;

/// <summary>A mapping in a kubeconfig. A field of the wrong type throws a <see cref="FormatException"/> with its name and line, but not its value.</summary>
internal sealed class KubeconfigSection(YamlMappingNode node, string folder)
{
    private readonly OrderedDictionary<string, YamlNode> _fields = YamlJson.Fields(node);

    public IEnumerable<string> Keys => _fields.Keys;

    public bool IsEmpty => _fields.Count == 0;

    /// <returns>Null if the field is missing or empty.</returns>
    public string? Text(string key) => Field(key) is { } value && TextOf(value, key) is { Length: > 0 } text ? text : null;

    /// <summary>A path, which may be relative to the kubeconfig's folder.</summary>
    public string? FilePath(string key) => Text(key) is { } path ? Path.Combine(folder, path) : null;

    public bool Flag(string key) => Json(key)?.ToString().ToLowerInvariant() switch
    {
        null or "false" => false,
        "true" => true,
        _ => throw YamlJson.ErrorAt(_fields[key], $"{key} must be true or false"),
    };

    public JsonElement? Json(string key) => Field(key) is { } value ? YamlJson.Convert(value) : null;

    public IEnumerable<string> Texts(string key) => Items(key).Select(item => TextOf(item, $"each entry of {key}"));

    /// <returns>An empty section if the field is missing.</returns>
    public KubeconfigSection Section(string key) => SectionOf(Field(key) ?? new YamlMappingNode(), key);

    public IEnumerable<KubeconfigSection> Sections(string key) => Items(key).Select(item => SectionOf(item, $"each entry of {key}"));

    /// <summary>Finds a list entry by name. Falls back to a case-insensitive match.</summary>
    public KubeconfigSection? FindEntry(string key, string name) => Sections(key).FirstOrDefault(entry => entry.Text("name") == name)
        ?? Sections(key).FirstOrDefault(entry => name.Equals(entry.Text("name"), StringComparison.OrdinalIgnoreCase));

    private static string TextOf(YamlNode value, string name) => (value as YamlScalarNode)?.Value ?? throw YamlJson.ErrorAt(value, $"{name} must be a string");

    private YamlNode? Field(string key) => _fields.TryGetValue(key, out var value) && !YamlJson.IsNull(value) ? value : null;

    private IList<YamlNode> Items(string key) =>
        Field(key) is not { } value ? [] : (value as YamlSequenceNode)?.Children ?? throw YamlJson.ErrorAt(value, $"{key} must be a list");

    private KubeconfigSection SectionOf(YamlNode value, string name) =>
        new(value as YamlMappingNode ?? throw YamlJson.ErrorAt(value, $"{name} must be a mapping"), folder);
}
