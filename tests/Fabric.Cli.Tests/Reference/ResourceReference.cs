using Fabric.Lab;
using YamlDotNet.RepresentationModel;

namespace Fabric.Cli.Tests;

internal static class ResourceReference
{
    public static string Generate() => string.Concat(
        Directory.GetFiles(Path.Combine(LabCheckout.Root, "k8s", "base", "crds")).Order(StringComparer.Ordinal)
            // The cluster store's kinds are internal.
            .Where(file => !Path.GetFileName(file).StartsWith("journal", StringComparison.Ordinal)).Select(Section));

    private static string Section(string file)
    {
        using var reader = File.OpenText(file);
        var yaml = new YamlStream();
        yaml.Load(reader);
        var spec = yaml.Documents[0].RootNode["spec"];
        var schema = spec["versions"][0]["schema"]["openAPIV3Schema"];
        return $"## {spec["names"]["kind"]}\n\n{Description(schema)} Scope: {spec["scope"]}. Short name: {Markdown.Code($"{spec["names"]["shortNames"][0]}")}.\n\n"
            + Markdown.Table(["field", "type", "description"], Fields(schema, ""));
    }

    private static IEnumerable<string[]> Fields(YamlNode schema, string prefix)
    {
        foreach (var (name, field) in (Find(schema, "properties") as YamlMappingNode)?.Children.AsEnumerable() ?? [])
        {
            var isRequired = Find(schema, "required") is YamlSequenceNode required && required.Contains(name);
            yield return [Markdown.Code($"{prefix}{name}"), string.Join(", ", [TypeOf(field), .. Limits(field, isRequired)]), Description(field)];
            // Kubernetes documents its own types.
            if (IsSelector(field) || $"{name}" == "conditions")
                continue;
            foreach (var inner in Find(field, "items") is { } item ? Fields(item, $"{prefix}{name}[].") : Fields(field, $"{prefix}{name}."))
                yield return inner;
        }
    }

    private static string TypeOf(YamlNode field) =>
        IsSelector(field) ? "label selector"
        : Find(field, "enum") is YamlSequenceNode values ? string.Join(" or ", values.Select(value => Markdown.Code($"{value}")))
        : Find(field, "items") is { } item ? $"list of {TypeOf(item)}s"
        : $"{Find(field, "type") ?? "integer or string"}";

    private static IEnumerable<string> Limits(YamlNode field, bool isRequired)
    {
        if (Find(field, "maxItems") is { } count)
            yield return $"at most {count}";
        if (Find(field, "minimum") is { } minimum && Find(field, "maximum") is { } maximum)
            yield return $"{minimum}–{maximum}";
        if (isRequired)
            yield return "required";
    }

    private static bool IsSelector(YamlNode field) => Find(field, "properties") is { } properties && Find(properties, "matchLabels") is not null;

    private static string Description(YamlNode field) => Markdown.Text($"{Find(field, "description")}");

    private static YamlNode? Find(YamlNode mapping, string key) => ((YamlMappingNode)mapping).Children.TryGetValue(key, out var value) ? value : null;
}
