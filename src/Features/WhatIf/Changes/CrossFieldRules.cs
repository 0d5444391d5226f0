using System.Text.Json;
using System.Text.RegularExpressions;
using Fabric.Kubernetes;

namespace Fabric.WhatIf;

/// <summary>The API server's rules that relate one field to another, which a schema can't express. A lost or misplaced key breaks them.</summary>
internal static partial class CrossFieldRules
{
    private static readonly string[] s_resources = ["cpu", "memory", "ephemeral-storage"];

    public static IEnumerable<string> Check(EvaluatedKind kind, JsonElement json) => CheckLabels(json, "").Concat(kind.Role switch
    {
        KindRole.Service => CheckService(json.At("spec") ?? default),
        KindRole.Workload => CheckWorkload(kind, json),
        _ => [],
    });

    private static IEnumerable<string> CheckLabels(JsonElement json, string path) =>
        from label in json.FieldsAt("metadata", "labels")
        where !LabelKey().IsMatch(label.Name)
        select $"{path}metadata.labels has the key {label.Name}: write letters, digits, '-', '_' and '.', optionally after a lower-case domain and '/'";

    private static IEnumerable<string> CheckService(JsonElement spec)
    {
        var type = spec.TextAt("type") is { Length: > 0 } given ? given : "ClusterIP";
        var ports = spec.ItemsAt("ports");
        if (type == "ExternalName" && spec.TextAt("externalName") is not { Length: > 0 })
            yield return "spec.externalName is missing: add it";
        if (type != "ExternalName" && ports.Count == 0 && spec.TextAt("clusterIP") != "None" && $"{spec.ItemsAt("clusterIPs").FirstOrDefault()}" != "None")
            yield return "spec.ports is missing: give the Service a port";
        if (ports.Count > 1 && ports.Any(port => port.TextAt("name") is not { Length: > 0 }))
            yield return "spec.ports has a port without a name: each of several ports needs one";
        if (type != "LoadBalancer" && spec.ItemsAt("loadBalancerSourceRanges").Count > 0)
            yield return "spec.loadBalancerSourceRanges is set: set spec.type to LoadBalancer, or remove it";
    }

    private static IEnumerable<string> CheckWorkload(EvaluatedKind kind, JsonElement json)
    {
        var (template, path) = (json.At(kind.TemplatePath.AsSpan()) ?? default, string.Concat(kind.TemplatePath.Select(name => $"{name}.")));
        if (kind.Group == "apps" && json.FieldsAt("spec", "selector", "matchLabels").Count + json.ItemsAt("spec", "selector", "matchExpressions").Count == 0)
            yield return "spec.selector is empty: give it the labels of the pods";
        if (kind.Group == "batch" && template.TextAt("spec", "restartPolicy") is not ("Never" or "OnFailure"))
            yield return $"{path}spec.restartPolicy must be Never or OnFailure";
        if (template.ItemsAt("spec", "containers").Count == 0)
            yield return $"{path}spec.containers is missing: give the whole object, as kubectl apply takes it, and not a patch";
        foreach (var (index, container) in template.ItemsAt("spec", "containers").Index())
        {
            if (container.TextAt("image") is not { Length: > 0 })
                yield return $"{path}spec.containers[{index}].image is missing: give the whole object, as kubectl apply takes it, and not a patch";
            var resources = container.FieldsAt("resources", "limits").Concat(container.FieldsAt("resources", "requests")).Select(field => field.Name);
            foreach (var name in resources.Except(s_resources).Where(name => !name.Contains('/') && !name.StartsWith("hugepages-", StringComparison.Ordinal)))
                yield return $"{path}spec.containers[{index}].resources has {name}: write {string.Join(", ", s_resources)}, or a name with a domain";
        }
        foreach (var problem in path.Length == 0 ? [] : CheckLabels(template, path))
            yield return problem;
    }

    [GeneratedRegex(@"\A([a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?\z")]
    private static partial Regex LabelKey();
}
