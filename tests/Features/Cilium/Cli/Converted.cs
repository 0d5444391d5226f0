using System.Text.Json.Nodes;
using Fabric.Cilium;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;

namespace Fabric.Cli.Tests;

/// <summary>Runs the conversion of Cilium's objects in this process.</summary>
internal static class Converted
{
    /// <param name="yaml">Objects, and optionally the ConfigMap cilium-config.</param>
    public static ConversionOutput From(string yaml, bool isCluster = false)
    {
        var objects = YamlObjects.Read(yaml).Select(document => document.Object)
            .Select(json => new SourceObject(json.TextAt("kind")!, json.TextAt("metadata", "namespace"), json.TextAt("metadata", "name")!, json)).ToList();
        var config = objects.Find(o => o.Name == "cilium-config") is { } map ? ConfigFinder.FromConfigMap(map) : CiliumConfig.Unknown;
        return CiliumConversion.Run(new CiliumInput(objects, config, isCluster));
    }

    public static string Yaml(this ConversionOutput output) => ManifestText.Format(output.Objects.Select(o => o.Json), isJson: false);

    public static string Source(string kind, string name, string spec, string metadata = "") =>
        $$"""{kind: {{kind}}, metadata: {name: {{name}}, {{metadata}} }, spec: { {{spec}} } }""" + "\n---\n";

    public static string Config(string data) => $$"""{kind: ConfigMap, metadata: {name: cilium-config}, data: { {{data}} } }""" + "\n---\n";

    /// <summary>Each object as its kind, its name and its spec without quotes.</summary>
    public static string[] Specs(this ConversionOutput output) => [.. output.Objects.Select(o => $"{o.Kind} {o.Name} {Plain(o.Json["spec"]!)}")];

    /// <summary>Each note that is more than information, as its kind, its object's name and its field.</summary>
    public static string[] Differences(this ConversionOutput output) =>
        [.. output.Notes.Where(note => note.Kind != NoteKind.Information).Select(note => $"{note.Kind} {note.Source?.Name} {note.Field}".Trim())];

    public static string Plain(JsonNode json) => json.ToJsonString().Replace("\"", "", StringComparison.Ordinal);
}
