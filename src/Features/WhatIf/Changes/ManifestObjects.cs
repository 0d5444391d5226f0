using System.Collections.Immutable;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Manifests;
using Fabric.Kubernetes;

namespace Fabric.WhatIf;

/// <summary>An object in a file.</summary>
/// <param name="Kind">Null if the kind is not evaluated.</param>
/// <param name="File">For a rendered chart, the template that Helm names in a comment.</param>
internal sealed record ManifestObject(ObjectId Id, EvaluatedKind? Kind, string File, JsonElement Json);

internal enum Validation
{
    /// <summary>For a previous version, whose mistakes the change may correct.</summary>
    None,

    /// <summary>For manifests with the fields of a later Kubernetes.</summary>
    AllowUnknownFields,

    Strict,
}

/// <summary>Turns the documents of one version of the manifests into the objects that a release would apply.</summary>
internal static class ManifestObjects
{
    /// <summary>The objects in their order. As with kubectl apply, the last one of a name wins.</summary>
    /// <param name="ns">The namespace of objects that specify none.</param>
    /// <exception cref="CommandException">A file can't be read or is invalid. The message lists the errors.</exception>
    public static ImmutableArray<ManifestObject> ReadObjects(this ManifestReader reader, string ns, Validation validation = Validation.Strict)
    {
        var objects = new OrderedDictionary<(string? Group, ObjectId Id), ManifestObject>();
        foreach (var document in reader.Read().Where(document => !IsUnusedHook(document.Json) && !IsDerived(document.Json)))
        {
            if (document.Kind is null || document.ApiVersion is null)
            {
                reader.Refuse($"{document.Place}: it is not an object with apiVersion and kind: name only files and folders with manifests");
                continue;
            }
            var manifest = Identify(document, ns);
            var isChecked = validation != Validation.None && !reader.IsFinished;
            foreach (var problem in isChecked ? ManifestValidator.Check(manifest, ns, validation == Validation.AllowUnknownFields) : [])
                reader.Refuse($"{document.Place} ({manifest.Id}): {problem}");
            objects[(manifest.Kind is null ? document.Group : null, manifest.Id)] = manifest;
        }
        reader.ThrowIfRefused();
        return [.. objects.Values];
    }

    /// <summary>Helm does not create its tests, or the hooks of other operations, in an upgrade.</summary>
    private static bool IsUnusedHook(JsonElement json) => json.TextAt("metadata", "annotations", "helm.sh/hook") is { } hooks
        && !hooks.Contains("upgrade", StringComparison.Ordinal) && !hooks.Contains("install", StringComparison.Ordinal);

    /// <summary>An export also has the objects that controllers derive from the others.</summary>
    private static bool IsDerived(JsonElement json) =>
        json.TextAt("kind") is EvaluatedKind.Pod or EvaluatedKind.ReplicaSet or EvaluatedKind.Job or "EndpointSlice"
        && json.ItemsAt("metadata", "ownerReferences").Any(owner => owner.At("controller")?.ValueKind == JsonValueKind.True);

    private static ManifestObject Identify(ManifestDocument document, string ns)
    {
        var json = document.Json;
        var hasGeneratedName = json.At("metadata", "name") is null && json.TextAt("metadata", "generateName") is not null;
        var kind = hasGeneratedName ? null : EvaluatedKind.Of(json);
        var id = kind?.IdOf(json, ns) ?? new ObjectId(document.Kind!, json.TextAt("metadata", "namespace"),
            json.TextAt("metadata", "name") ?? json.TextAt("metadata", "generateName") ?? "");
        return new ManifestObject(id, kind, document.Template ?? document.File, json);
    }
}
