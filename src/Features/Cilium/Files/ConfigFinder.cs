using System.Text.Json;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Finds Cilium's configuration in files: its ConfigMap, or Helm values in a file of their own or in the object that installs the chart.</summary>
internal sealed class ConfigFinder(IReadOnlyList<Document> documents, Func<Document, JsonElement, JsonElement> replaceVariables)
{
    public const string ConfigMapName = "cilium-config";

    private readonly List<Document> _valuesFiles = [.. documents.Where(document => HelmValues.LookLikeCiliums(document.Json)
        && (document.IsNamed || document.File.Contains("cilium", StringComparison.OrdinalIgnoreCase) || document.Json.At("kubeProxyReplacement") is not null))];

    public static bool InstallsCilium(Document document) => document.Kind switch
    {
        "HelmRelease" => IsChart(document.Json.TextAt("spec", "chart", "spec", "chart") ?? document.Json.TextAt("spec", "chartRef", "name")),
        "Application" => GitOpsLayout.SourcesOf(document).Any(IsChart),
        "HelmChart" => IsChart(document.Json.TextAt("spec", "chart")),
        "HelmChartConfig" => IsChart(document.Name),
        _ => false,
    };

    public static CiliumConfig FromConfigMap(SourceObject map) =>
        new(map, map.Json.FieldsAt("data").DistinctBy(field => field.Name).ToDictionary(field => field.Name, field => HelmValues.TextOf(field.Value)));

    public CiliumConfig Find(ConversionOutput output)
    {
        // What the user has named comes first, and a release before the values that bootstrap it.
        var named = _valuesFiles.FindAll(file => file.IsNamed);
        List<(Document Document, CiliumConfig Config)> found =
        [
            .. documents.Where(map => map is { Kind: "ConfigMap", Name: ConfigMapName } && map.Json.At("data") is not null)
                .Select(map => (map, FromConfigMap(map.ToSource() with { Json = replaceVariables(map, map.Json) }))),
            .. documents.Where(InstallsCilium).Select(release => (Release: release, Layers: LayersOf(release, output))).Where(pair => pair.Layers.Count > 0)
                .Select(pair => FromLayers(pair.Release, [.. pair.Layers, .. named.Select(file => file.Json)])),
        ];
        if (found.Count == 0 && named.Count == 0)
            found.AddRange(_valuesFiles.Select(file => FromLayers(file, [file.Json])));
        else if (named.Count > 0)
            found.Add(FromLayers(named[^1], [.. named.Select(file => file.Json)]));
        if (found.OrderByDescending(candidate => candidate.Document.IsNamed).FirstOrDefault().Config is not { } chosen)
            return CiliumConfig.Unknown;
        foreach (var (_, other) in found.Where(candidate => named.Count == 0 && !candidate.Config.Settings.SequenceEqual(chosen.Settings)))
        {
            output.Note(NoteKind.LeftOut, other.Source, null, $"The input has several configurations of Cilium. That in {chosen.Source!.File} is used.",
                "Pass only the files of one cluster, or name its configuration with another -f.");
        }
        return chosen;
    }

    private (Document, CiliumConfig) FromLayers(Document document, List<JsonElement> layers) =>
        (document, new CiliumConfig(document.ToSource(), HelmValues.ToSettings([.. layers.Select(layer => replaceVariables(document, layer))])));

    private List<JsonElement> LayersOf(Document release, ConversionOutput output)
    {
        var spec = replaceVariables(release, release.Json).At("spec") ?? default;
        var layers = new List<JsonElement?>();
        foreach (var reference in spec.ItemsAt("valuesFrom"))
            layers.Add(FindReferenced(release, reference) ?? Missing("spec.valuesFrom"));
        foreach (var helm in GitOpsLayout.SourcesOf(release).Where(IsChart).Select(source => source.At("helm") ?? default))
        {
            layers.AddRange(helm.ItemsAt("valueFiles")
                .Select(name => FindFile($"{name}".Split('/').SkipWhile(part => part is ['$' or '.', ..])) ?? Missing("valueFiles")));
            layers.Add(helm.At("valuesObject") ?? Parse(helm.TextAt("values"), "values"));
            layers.AddRange(helm.ItemsAt("parameters").Select(parameter => (JsonElement?)Nest(parameter.TextAt("name") ?? "", parameter.At("value"))));
        }
        layers.Add(spec.At("values") ?? Parse(spec.TextAt("valuesContent"), "spec.valuesContent"));
        return [.. layers.OfType<JsonElement>()];

        JsonElement? Parse(string? yaml, string field) => yaml is null ? null : ParseOrNull(yaml) ?? Missing(field);

        JsonElement? Missing(string field)
        {
            if (!_valuesFiles.Exists(file => file.IsNamed))
                output.Note(NoteKind.LeftOut, release.ToSource(), field, "These values of Cilium's chart can't be read from the input.",
                    "Name their file with -f.");
            return null;
        }
    }

    /// <summary>The ConfigMap is in the input, or Kustomize generates it from a file in or below the release's folder.</summary>
    private JsonElement? FindReferenced(Document release, JsonElement reference)
    {
        var key = reference.TextAt("valuesKey") ?? "values.yaml";
        if (documents.FirstOrDefault(map => map.Kind == "ConfigMap" && map.Name == reference.TextAt("name"))?.Json.TextAt("data", key) is { } yaml)
            return ParseOrNull(yaml);
        var nearby = _valuesFiles.FindAll(file => $"{file.Folder}/".StartsWith($"{release.Folder}/", StringComparison.Ordinal));
        return nearby is [var only] ? only.Json : nearby.FindAll(file => Path.GetFileName(file.File) == key) is [var same] ? same.Json : null;
    }

    private JsonElement? FindFile(IEnumerable<string> path) =>
        _valuesFiles.Find(file => file.FullPath.EndsWith($"/{string.Join('/', path)}", StringComparison.Ordinal))?.Json;

    /// <summary>The values that Helm's <c>--set a.b=value</c> gives.</summary>
    private static JsonElement Nest(string path, JsonElement? value) => JsonElement.Parse(path.Split('[')[0].Split('.').Take(YamlInput.MaxDepth).Reverse()
        .Aggregate(value is { ValueKind: not (JsonValueKind.Object or JsonValueKind.Array) } scalar ? scalar.GetRawText() : "null",
            (inner, name) => $$"""{"{{JsonEncodedText.Encode(name)}}": {{inner}}}"""));

    private static JsonElement? ParseOrNull(string yaml)
    {
        try
        {
            return YamlObjects.Read(yaml).Select(document => document.Object).FirstOrDefault(JsonElement.Parse("{}"));
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static bool IsChart(JsonElement source) => IsChart(source.TextAt("chart") ?? source.TextAt("repoURL"));

    private static bool IsChart(string? name) => name?.Split('/')[^1] is "cilium" or "rke2-cilium";
}
