using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Compatibility.Agent;

/// <summary>Reads the container runtime's CNI configurations.</summary>
internal static class CniConfigurations
{
    /// <summary>Their paths, in the order in which the runtime prefers them; none if the directory does not exist.</summary>
    public static IEnumerable<string> List(string? directory) => Directory.Exists(directory)
        ? Directory.GetFiles(directory).Where(file => Path.GetExtension(file) is ".conf" or ".conflist" or ".json").Order(StringComparer.Ordinal)
        : [];

    /// <summary>The type of the plugin that creates the pod's interface. Later plugins only extend it.</summary>
    /// <returns>Null if the file is no CNI configuration.</returns>
    /// <exception cref="IOException">The file can't be read.</exception>
    public static string? FirstPluginOf(string path)
    {
        try
        {
            var content = JsonNode.Parse(File.ReadAllBytes(path), null, new JsonDocumentOptions { AllowDuplicateProperties = false });
            return (content?["plugins"] is JsonArray plugins ? plugins.FirstOrDefault() : content)?["type"]?.ToString();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FileNotFoundException)
        {
            return null;
        }
    }
}
