using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.CommandLine.Manifests;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Finds Cilium's configuration in files: its ConfigMap, or Helm values in a file of their own or in the object that installs the chart.</summary>
/// <param name="parse">Reads the values that a document has as YAML in the named field.</param>
internal sealed partial class ConfigFinder(
    IReadOnlyList<ManifestDocument> documents, Func<ManifestDocument, string, string, JsonElement> parse, ConversionOutput output)
{
    public const string ConfigMapName = "cilium-config";

    /// <summary>A cluster has one configuration, in a few layers.</summary>
    private const int MaxConfigs = 20, MaxLayers = 50;

    private readonly List<ManifestDocument> _named = [.. documents.Where(document => document is { IsNamed: true, Kind: null })];

    private readonly List<ManifestDocument> _unnamed = [.. documents.Where(document => !document.IsNamed && HelmValues.LookLikeCiliums(document.Json)
        && (document.File.Contains("cilium", StringComparison.OrdinalIgnoreCase) || document.Json.At("kubeProxyReplacement") is not null))];

    private readonly ILookup<string, ManifestDocument> _maps = documents.Where(document => document.Kind == "ConfigMap").ToLookup(FileReader.NameOf);

    private readonly ILookup<string, ManifestDocument> _filesByName =
        documents.Where(document => document.Kind is null).DistinctBy(document => document.File).ToLookup(document => Path.GetFileName(document.File));

    public static CiliumConfig FromConfigMap(SourceObject map) =>
        new(map, map.Json.FieldsAt("data").DistinctBy(field => field.Name).ToDictionary(field => field.Name, field => HelmValues.TextOf(field.Value)));

    public CiliumConfig Find()
    {
        List<JsonElement> overrides = [.. _named.Select(file => file.Json)];
        List<CiliumConfig> found =
        [
            .. _maps[ConfigMapName].Where(map => map.Json.At("data") is not null).Take(MaxConfigs).Select(map => FromConfigMap(FileReader.ToSource(map))),
            // A release none of whose values are in the input must not pass for one with the chart's defaults.
            .. from release in documents.Where(InstallsCilium).Take(MaxConfigs)
               let layers = LayersOf(release).Concat(overrides).Where(layer => layer.ValueKind == JsonValueKind.Object).ToList()
               where layers.Count > 0
               select FromLayers(release, layers),
        ];
        var sets = documents.Where(document => document.Kind == "ApplicationSet");
        foreach (var set in sets.Where(set => Renderers.SourcesOf(set.Json.At("spec", "template") ?? default).Any(IsChart)))
            NoteLeftOut(set, null, "It is a template for Cilium's configuration.", "Pass the Application that it generates, or convert the cluster instead.");
        var hasRelease = found.Exists(config => config.Source!.Kind != "ConfigMap");
        if (!hasRelease && _named.Exists(file => HelmValues.LookLikeCiliums(file.Json)))
            found.Add(FromLayers(_named[^1], overrides));
        else if (!hasRelease)
            _named.ForEach(file => NoteLeftOut(file, null, "It has none of the values that mark Cilium's chart.", "Name the chart's other values too."));
        var namedPaths = _named.Select(file => Path.GetFullPath(file.File)).ToHashSet();
        _unnamed.RemoveAll(file => namedPaths.Contains(Path.GetFullPath(file.File)));
        found.AddRange(_unnamed.Take(MaxConfigs).Select(file => FromLayers(file, [file.Json])));
        if (found is not [var chosen, ..])
            return CiliumConfig.Unknown;
        foreach (var other in found.Where(config => !config.Settings.SequenceEqual(chosen.Settings)))
        {
            output.Note(NoteKind.LeftOut, other.Source, null, $"The input has several configurations of Cilium. That in {chosen.Source!.File} is used.",
                "Pass only the files of one cluster. To combine files of values, name each with -f.");
        }
        return chosen;
    }

    private static bool InstallsCilium(ManifestDocument document) => document.Kind switch
    {
        "HelmRelease" => IsChart(document.Json.TextAt("spec", "chart", "spec", "chart") ?? document.Json.TextAt("spec", "chartRef", "name")),
        "Application" => Renderers.SourcesOf(document.Json).Any(IsChart),
        "HelmChart" => IsChart(document.Json.TextAt("spec", "chart")),
        "HelmChartConfig" => IsChart(FileReader.NameOf(document)),
        _ => false,
    };

    private static bool IsChart(JsonElement source) => IsChart(source.TextAt("chart") ?? source.TextAt("repoURL"));

    private static bool IsChart(string? name) => name?.Split('/')[^1] is "cilium" or "rke2-cilium";

    private static CiliumConfig FromLayers(ManifestDocument document, List<JsonElement> layers) =>
        new(FileReader.ToSource(document), HelmValues.ToSettings(layers));

    /// <summary>The values that Helm's <c>--set a.b=value</c> gives. A text may be in quotes, and a list in braces.</summary>
    private static JsonElement Nest(string path, JsonElement? value)
    {
        var text = value is { } given ? HelmValues.TextOf(given).Trim().Trim('"', '\'') : "";
        var items = text is ['{', .. var list, '}'] ? list : text;
        return JsonElement.Parse(path.Split('[')[0].Split('.').Take(YamlInput.MaxDepth).Reverse()
            .Aggregate($"\"{JsonEncodedText.Encode(items)}\"", (inner, name) => $$"""{"{{JsonEncodedText.Encode(name)}}": {{inner}}}"""));
    }

    /// <summary>Kustomize appends this to a generated ConfigMap's name, and to a release's reference only if it is told to.</summary>
    [GeneratedRegex(@"-[2456789bcdfghkmt]{10}\z")]
    private static partial Regex HashSuffix();

    /// <summary>The release's values, in the order in which they override each other.</summary>
    private IEnumerable<JsonElement> LayersOf(ManifestDocument release)
    {
        var spec = release.Json.At("spec") ?? default;
        foreach (var mistake in SourceSchemas.Check(FileReader.ToSource(release), isCluster: false))
            NoteLeftOut(release, mistake.Path, $"This {mistake.Problem}, so its values are not read.", SourceSchemas.AsSentence(mistake.Remedy));
        var references = spec.ItemsAt("valuesFrom").Index().ToLookup(entry => entry.Item.At("targetPath") is not null);
        foreach (var (index, reference) in references[false])
            yield return Referenced(release, index, reference);
        foreach (var helm in Renderers.SourcesOf(release.Json).Where(IsChart).Select(source => source.At("helm") ?? default))
        {
            foreach (var name in helm.ItemsAt("valueFiles"))
                yield return FromFile(release, $"{name}");
            yield return helm.At("valuesObject") ?? parse(release, "helm.values", helm.TextAt("values") ?? "");
            foreach (var parameter in helm.ItemsAt("parameters"))
                yield return Nest(parameter.TextAt("name") ?? "", parameter.At("value"));
        }
        yield return spec.At("values") ?? parse(release, "spec.valuesContent", spec.TextAt("valuesContent") ?? "");
        foreach (var (index, reference) in references[true])
            yield return Referenced(release, index, reference);
        foreach (var setting in spec.FieldsAt("set"))
            yield return Nest(setting.Name, setting.Value);
        foreach (var field in ((string[])["postRenderers", "valuesSecrets"]).Where(field => spec.ItemsAt(field).Count > 0))
            NoteLeftOut(release, $"spec.{field}", "Its effect on Cilium's configuration is not known.", "Convert the cluster instead.");
    }

    private JsonElement Referenced(ManifestDocument release, int index, JsonElement reference)
    {
        var (name, key) = (reference.TextAt("name") ?? "", reference.TextAt("valuesKey") ?? "values.yaml");
        var maps = index >= MaxLayers || reference.TextAt("kind") == "Secret" ? []
            : _maps.Contains(name) ? _maps[name] : _maps.Where(same => HashSuffix().Replace(same.Key, "") == name).SelectMany(same => same);
        var ns = release.Json.TextAt("metadata", "namespace");
        var beside = maps.Where(other => ns is null || (other.Json.TextAt("metadata", "namespace") ?? ns) == ns).ToList();
        if (beside is not [var map] || map.Json.At("data", key) is not { } value)
            return Missing(release, $"spec.valuesFrom[{index}]");
        return reference.TextAt("targetPath") is { } path ? Nest(path, value) : parse(map, $"data.{key}", $"{value}");
    }

    /// <param name="name">A path in the repository, which may begin with the name of an Argo CD source.</param>
    private JsonElement FromFile(ManifestDocument release, string name)
    {
        var path = $"/{string.Join('/', name.Split('/').SkipWhile(part => part is ['$' or '.', ..]))}";
        var files = _filesByName[Path.GetFileName(path)].Where(file => Path.GetFullPath(file.File).EndsWith(path, StringComparison.Ordinal));
        if (files.ToList() is not [var only])
            return Missing(release, "helm.valueFiles");
        _unnamed.Remove(only);
        return only.Json;
    }

    /// <summary>Named files may or may not be the missing values, so the note stays.</summary>
    private JsonElement Missing(ManifestDocument release, string field)
    {
        if (_named.Count == 0)
            NoteLeftOut(release, field, "These values of Cilium's chart are not in the input.", "Name their file with -f.");
        else
            output.Note(NoteKind.Action, FileReader.ToSource(release), field, "The named files stand in for these values.", "Check that they have them all.");
        return default;
    }

    private void NoteLeftOut(ManifestDocument document, string? field, string reason, string remedy) =>
        output.Note(NoteKind.LeftOut, FileReader.ToSource(document), field, reason, remedy);
}
