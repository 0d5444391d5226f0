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
        var config = objects.Find(o => o.Name == "cilium-config") is { } map
            ? new CiliumConfig(map, map.Json.FieldsAt("data").ToDictionary(field => field.Name, field => field.Value.ToString()))
            : CiliumConfig.Unknown;
        return CiliumConversion.Run(new CiliumInput(objects, config, isCluster));
    }

    public static string Yaml(this ConversionOutput output) => ManifestText.Format(output.Objects.Select(o => o.Json), isJson: false);
}
