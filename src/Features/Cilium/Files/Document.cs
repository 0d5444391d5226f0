using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>A YAML document of any kind.</summary>
/// <param name="File">As the user would write it.</param>
/// <param name="IsNamed">Whether the user has named the file, rather than a folder that has it.</param>
internal sealed record Document(string File, JsonElement Json, bool IsNamed)
{
    public string FullPath { get; } = Path.GetFullPath(File);

    public string Folder => Path.GetDirectoryName(FullPath)!;

    public string? Kind => Json.TextAt("kind");

    public string Name => Json.At("metadata", "name")?.ToString() ?? "";

    public string Group => Json.TextAt("apiVersion")?.Split('/') is [var group, _] ? group : "";

    /// <summary>For notes about the document itself.</summary>
    public SourceObject ToSource() => new(Kind ?? "Helm values", Json.TextAt("metadata", "namespace"), Kind is null ? "" : Name, Json, File);
}
