using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;

namespace Fabric.WhatIf;

/// <summary>An object in a file.</summary>
/// <param name="Kind">Null if the kind is not evaluated.</param>
/// <param name="File">For a rendered chart, the template that Helm names in a comment.</param>
internal sealed record ManifestObject(ObjectId Id, EvaluatedKind? Kind, string File, JsonElement Json);

/// <summary>Reads the objects in manifest files, as kubectl apply takes them.</summary>
/// <param name="ns">The namespace of objects that specify none.</param>
/// <param name="validates">False for a previous version, whose mistakes the change may correct.</param>
internal sealed class Manifests(string ns, bool validates)
{
    public const string StandardInput = "-", NoKind = "an object without kind";

    private const string SourceComment = "# Source: ";

    private readonly OrderedDictionary<(string? Group, ObjectId Id), ManifestObject> _objects = [];
    private readonly List<string> _errors = [];

    /// <param name="option">The option that names the files, for error messages.</param>
    /// <param name="names">Files or folders.</param>
    public async Task<Manifests> AddFilesAsync(string option, IEnumerable<string> names, CancellationToken cancellationToken)
    {
        foreach (var name in names)
        {
            var current = name;
            try
            {
                foreach (var file in FilesIn(name))
                    Add(file == StandardInput ? "standard input" : file, await YamlObjects.ReadTextAsync(current = file, cancellationToken));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
            {
                _errors.Add($"{option} {current}: {e.Message}");
            }
        }
        return this;
    }

    public Manifests Add(string file, string text)
    {
        try
        {
            var templates = HelmTemplatesOf(text);
            foreach (var (document, json, line) in YamlObjects.Read(text))
                Add(templates.GetValueOrDefault(line, file), json, string.Create(CultureInfo.InvariantCulture, $"{file}, document {document}"));
        }
        catch (FormatException e)
        {
            var hint = text.Contains("{{", StringComparison.Ordinal) ? ". If it is a template, render it first"
                : text.Contains("\n\t", StringComparison.Ordinal) ? ". Indent with spaces, not with tabs" : "";
            _errors.Add($"{file}, {e.Message.TrimEnd('.')}{hint}");
        }
        return this;
    }

    /// <summary>The objects in their order. As with kubectl apply, the last one of a name wins.</summary>
    /// <exception cref="CommandException">A file can't be read or is invalid. The message lists all errors.</exception>
    public ImmutableArray<ManifestObject> Build() => _errors.Count > 0 ? throw new CommandException(ExitCode.Usage, [.. _errors]) : [.. _objects.Values];

    private static IEnumerable<string> FilesIn(string name)
    {
        if (File.Exists(Path.Combine(name, "Chart.yaml")))
            throw new IOException("it is a chart that is not rendered: pipe the output of helm template to -f -");
        if (File.Exists(Path.Combine(name, "kustomization.yaml")))
            throw new IOException("it is a kustomization: pipe the output of kubectl kustomize to -f -");
        return YamlObjects.FilesIn(name);
    }

    /// <summary>The template that each line of a rendered chart comes from, by the line's number.</summary>
    private static Dictionary<long, string> HelmTemplatesOf(string text)
    {
        var (templates, number, current) = (new Dictionary<long, string>(), 0L, (string?)null);
        if (!text.Contains(SourceComment, StringComparison.Ordinal))
            return templates;
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            number++;
            if (line.StartsWith(SourceComment, StringComparison.Ordinal))
                current = line[SourceComment.Length..].Trim().ToString();
            else if (line.StartsWith("---", StringComparison.Ordinal))
                current = null;
            else if (current is not null && line is [not (' ' or '#'), ..])
                templates[number] = current;
        }
        return templates;
    }

    /// <summary>Helm does not create its tests, or the hooks of other operations, in an upgrade.</summary>
    private static bool IsUnusedHook(JsonElement json) => json.TextAt("metadata", "annotations", "helm.sh/hook") is { } hooks
        && !hooks.Contains("upgrade", StringComparison.Ordinal) && !hooks.Contains("install", StringComparison.Ordinal);

    /// <summary>An export also has the objects that controllers derive from the others.</summary>
    private static bool IsDerived(JsonElement json) =>
        json.TextAt("kind") is EvaluatedKind.Pod or EvaluatedKind.ReplicaSet or EvaluatedKind.Job or "EndpointSlice"
        && json.At("metadata", "ownerReferences") is { ValueKind: JsonValueKind.Array } owners
        && owners.EnumerateArray().Any(owner => owner.At("controller")?.ValueKind == JsonValueKind.True);

    private void Add(string file, JsonElement json, string place)
    {
        if (IsUnusedHook(json) || IsDerived(json))
            return;
        var hasGeneratedName = json.At("metadata", "name") is null && json.TextAt("metadata", "generateName") is not null;
        var kind = hasGeneratedName ? null : EvaluatedKind.Of(json);
        var id = kind?.IdOf(json, ns) ?? new ObjectId(json.TextAt("kind") ?? NoKind, json.TextAt("metadata", "namespace"),
            json.TextAt("metadata", "name") ?? json.TextAt("metadata", "generateName") ?? "");
        if (kind is not null && validates)
            _errors.AddRange(ManifestValidator.Check(kind, json, ns).Select(problem => $"{place} ({id}): {problem}"));
        if (validates && EvaluatedKind.Parse(id.Kind) is { } meant && meant.Name != id.Kind && json.TextAt("apiVersion") == meant.ApiVersion)
            _errors.Add($"{place}: kind is {id.Kind}: must be {meant.Name}");
        _objects[(kind is null ? json.TextAt("apiVersion")?.Split('/')[0] : null, id)] = new ManifestObject(id, kind, file, json);
    }
}
