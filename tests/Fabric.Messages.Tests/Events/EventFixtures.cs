using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Fabric.Messages.Tests;

/// <summary>The stored examples of events, of the core and of all features. Each is a path, by the file's name without the extension.</summary>
internal static class EventFixtures
{
    public static SortedDictionary<string, string> OfNode { get; } = Find("Messages");

    public static SortedDictionary<string, string> OfCluster { get; } = Find("Cluster");

    /// <summary>A node's event as a journal stores it.</summary>
    public static (string Manifest, byte[] Payload) Stored(string name)
    {
        var first = name.Split('.')[0];
        var dash = first.LastIndexOf('-');
        return ($"{first[..dash]}/{first[(dash + 1)..]}", JsonSerializer.SerializeToUtf8Bytes(JsonElement.Parse(File.ReadAllBytes(OfNode[name]))));
    }

    private static SortedDictionary<string, string> Find(string project, [CallerFilePath] string self = "")
    {
        var tests = Path.GetFullPath("../../..", self);
        var files = Directory.GetDirectories(Path.Combine(tests, "Features")).Select(feature => Path.Combine(feature, project, "Fixtures"))
            .Where(Directory.Exists).Append(Path.Combine(tests, $"Fabric.{project}.Tests", "Fixtures")).SelectMany(folder => Directory.GetFiles(folder, "*.json"));
        return new(files.ToDictionary(file => Path.GetFileNameWithoutExtension(file)), StringComparer.Ordinal);
    }
}
