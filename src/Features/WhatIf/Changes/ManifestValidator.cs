using System.Text.Json;
using Fabric.CommandLine.Manifests;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Policy;

namespace Fabric.WhatIf;

/// <summary>Finds the mistakes for which the API server would refuse a manifest: by its schema, and by the rules for the fields that are evaluated.</summary>
public static class ManifestValidator
{
    /// <summary>Checks a whole object, before it is pruned.</summary>
    internal static IEnumerable<string> Check(ManifestObject manifest, string ns, bool allowsUnknownFields)
    {
        var (json, id) = (manifest.Json, manifest.Id);
        if (EvaluatedKind.Parse(id.Kind) is { } meant && meant.Name != id.Kind && json.TextAt("apiVersion") == meant.ApiVersion)
            return [$"kind is {id.Kind}: must be {meant.Name}"];
        if (manifest.Kind is not { } kind)
            return [];
        if (id.Key().Contains('{', StringComparison.Ordinal))
            return ["its name or namespace is a template or a variable: render the file first"];
        var mistakes = ObjectSchemas.Standard.Check(kind.Name, json, allowsUnknownFields);
        // An unknown field explains a missing one, but the readers of policies know more about both.
        var comesFirst = kind.Role != KindRole.Policy && json.TextAt("apiVersion") == kind.ApiVersion && mistakes.Any(mistake => mistake.IsUnknown);
        if (!comesFirst && Check(kind, json, ns).ToList() is [_, ..] problems)
            return problems;
        return mistakes.Count > 0 ? mistakes.Select(mistake => $"{mistake}") : CrossFieldRules.Check(kind, json);
    }

    /// <summary>Checks the fields that are evaluated.</summary>
    /// <param name="ns">The namespace of an object that specifies none.</param>
    /// <returns>Each mistake, with its field and remedy.</returns>
    public static IEnumerable<string> Check(EvaluatedKind kind, JsonElement manifest, string ns)
    {
        if (kind.Role == KindRole.Policy)
            return PolicyManifest.Read(manifest, ns)!.Problems.Select(problem => $"{problem}");
        if (manifest.TextAt("apiVersion") != kind.ApiVersion)
            return [$"apiVersion is {manifest.TextAt("apiVersion")}: must be {kind.ApiVersion}"];
        if (manifest.TextAt("metadata", "name") is not { Length: > 0 })
            return ["metadata.name is missing: give the object a name"];
        var pruned = ObjectPruner.Prune(kind, manifest);
        if (FindNullElement(pruned, "") is { } path)
            return [$"{path} is empty: remove it, or give it a value"];
        if (kind.Role == KindRole.Service && FindServiceMistake(pruned) is { } mistake)
            return [mistake];
        try
        {
            _ = pruned.Deserialize(NamespaceObject.Resource.Json);
            return kind.Role switch
            {
                KindRole.Service => [.. CheckService(pruned.Deserialize(ServiceObject.Resource.Json)!.Spec)],
                KindRole.Workload => [.. CheckWorkload(kind, WorkloadManifest.Read(kind, pruned))],
                _ => [],
            };
        }
        catch (JsonException e)
        {
            return [WrongType(e)];
        }
        catch (FormatException e)
        {
            return [e.Message];
        }
    }

    public static string WrongType(JsonException e) =>
        $"{e.Path?.TrimStart('$', '.')} has the wrong type: write ports and replicas as numbers, and put labels such as \"1\" or \"true\" in quotation marks";

    /// <summary>The common mistakes that the typed reader would accept, or not explain.</summary>
    private static string? FindServiceMistake(JsonElement service)
    {
        if (service.At("spec", "selector", "matchLabels") is { ValueKind: JsonValueKind.Object })
            return "spec.selector has matchLabels: write a Service's labels directly below selector";
        var ports = service.At("spec", "ports") is { ValueKind: JsonValueKind.Array } list ? list.EnumerateArray().ToArray() : [];
        var quoted = Array.FindIndex(ports, port => port.TextAt("targetPort") is { Length: > 0 } target && target.All(char.IsAsciiDigit));
        return quoted < 0 ? null : $"spec.ports[{quoted}].targetPort is a number in quotation marks, which counts as a name: remove them";
    }

    private static IEnumerable<string> CheckService(ServiceSpec? spec)
    {
        if (spec?.Type is not (null or "" or "ClusterIP" or "NodePort" or "LoadBalancer" or "ExternalName"))
            yield return $"spec.type is {spec.Type}: must be ClusterIP, NodePort, LoadBalancer or ExternalName";
        foreach (var (index, port) in (spec?.Ports ?? []).Index())
        {
            if (port.Port is not (> 0 and <= ushort.MaxValue))
                yield return $"spec.ports[{index}].port is {(port.Port is null ? "missing" : $"{port.Port}")}: write a port from 1 to 65535";
            if (port.Protocol is not (null or "" or "TCP" or "UDP" or "SCTP"))
                yield return $"spec.ports[{index}].protocol is {port.Protocol}: must be TCP, UDP or SCTP";
        }
    }

    private static IEnumerable<string> CheckWorkload(EvaluatedKind kind, WorkloadSpec spec)
    {
        var template = string.Join('.', kind.TemplatePath);
        var selector = SelectorText.Write(spec.Selector ?? new ObjectSelector(), "spec.selector");
        if (spec.Template is null)
            yield return $"{template} is missing: give the whole object, as kubectl apply takes it, and not a patch";
        else if (spec.Selector?.Matches(spec.Template.Metadata?.Labels) == false)
            yield return $"spec.selector ({selector}) does not match {template}.metadata.labels: give the template the selector's labels";
    }

    /// <summary>The path of a list's first null element. The typed readers would accept it.</summary>
    private static string? FindNullElement(JsonElement json, string path) => json.ValueKind switch
    {
        JsonValueKind.Object => json.EnumerateObject().Select(field => FindNullElement(field.Value, $"{path}.{field.Name}"))
            .FirstOrDefault(found => found is not null),
        JsonValueKind.Array => json.EnumerateArray().Select((item, index) => FindNullElement(item, $"{path}[{index}]"))
            .FirstOrDefault(found => found is not null),
        JsonValueKind.Null => path.TrimStart('.'),
        _ => null,
    };
}
