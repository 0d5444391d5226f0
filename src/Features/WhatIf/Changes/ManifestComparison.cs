using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Manifests;
using Fabric.Kubernetes;

namespace Fabric.WhatIf;

/// <summary>Derives a change from two versions of the manifests. It runs on the user's machine, so that unevaluated objects stay there.</summary>
internal static class ManifestComparison
{
    /// <param name="previous">Null if the previous version is not known.</param>
    /// <param name="deleted">As <c>KIND/NAME</c> or <c>KIND/NAMESPACE/NAME</c>.</param>
    /// <exception cref="CommandException">A file is invalid or empty, or an object to delete is not written correctly.</exception>
    public static ProposedChange Compare(string ns, ManifestReader proposed, ManifestReader? previous, IEnumerable<string> deleted, IEnumerable<string> drained,
        Validation validation = Validation.Strict)
    {
        var (objects, old) = (proposed.ReadObjects(ns, validation), previous?.ReadObjects(ns, Validation.None));
        // A renderer that fails in a pipe leaves no objects, which must pass neither as a harmless change nor as a known base.
        if (previous?.EmptyNames is [var emptyBase, ..])
        {
            throw new CommandException(ExitCode.Usage,
                $"there is no object in {emptyBase}: check the command that renders the previous manifests. For a first installation, leave them out");
        }
        if (previous is null && proposed.EmptyNames is [var empty, ..])
            throw new CommandException(ExitCode.Usage, $"there is no object in {empty}: check the command that renders the manifests");
        return Compare(ns, objects, old, deleted, drained);
    }

    private static ProposedChange Compare(
        string ns, ImmutableArray<ManifestObject> proposed, ImmutableArray<ManifestObject>? previous, IEnumerable<string> deleted, IEnumerable<string> drained)
    {
        var (objects, others) = (new List<ProposedObject>(), new List<OtherObject>());
        var remaining = (previous ?? []).DistinctBy(KeyOf).ToDictionary(KeyOf);
        var hasDifference = false;
        foreach (var manifest in proposed)
        {
            var isEqual = remaining.Remove(KeyOf(manifest), out var old) && JsonPaths.AreEqual(old.Json, manifest.Json);
            hasDifference |= !isEqual;
            if (manifest.Kind is { } kind)
                objects.Add(Applied(kind, manifest, old));
            else if (!isEqual)
                others.Add(Other(manifest, previous is null ? ObjectAction.Applied : old is null ? ObjectAction.Added : ObjectAction.Changed));
        }
        // A release applies its unchanged objects too, but equal versions cause no release.
        if (!hasDifference && remaining.Count == 0)
            objects.Clear();
        foreach (var gone in remaining.Values.Where(manifest => !IsKept(manifest)))
        {
            if (gone.Kind is { } kind)
                objects.Add(new ProposedObject(gone.Id, gone.File, Base: ObjectPruner.Prune(kind, gone.Json)));
            else
                others.Add(Other(gone, ObjectAction.Deleted));
        }
        objects.AddRange(deleted.Select(text => new ProposedObject(ParseId(text, ns), "--delete", MustExist: true)));
        var nodes = drained.Select(CommonOptions.WithoutNodeKind).Distinct();
        return new ProposedChange(ns, [.. objects], [.. nodes], [.. others], HasBase: previous is not null);

        OtherObject Other(ManifestObject manifest, string action) =>
            new(manifest.Id, manifest.File, action, AffectsNetwork: !HarmlessKinds.Contains(manifest, ns, action == ObjectAction.Deleted));
    }

    private static (bool IsEvaluated, ObjectId Id) KeyOf(ManifestObject manifest) => (manifest.Kind is not null, manifest.Id);

    private static ProposedObject Applied(EvaluatedKind kind, ManifestObject manifest, ManifestObject? old)
    {
        // The agents don't list these kinds, and no new template replaces their pods.
        old ??= kind.Name is EvaluatedKind.Job or EvaluatedKind.ReplicaSet && IsExported(manifest) ? manifest : null;
        var hasNewTemplate = kind.Role == KindRole.Workload && old is not null && !HaveSameTemplate(kind, old, manifest);
        var runsFirst = AnnotationOf(manifest, "helm.sh/hook")?.Contains("pre-upgrade", StringComparison.Ordinal) == true
            || AnnotationOf(manifest, "argocd.argoproj.io/hook")?.Contains("PreSync", StringComparison.Ordinal) == true;
        return new ProposedObject(manifest.Id, manifest.File, ObjectPruner.Prune(kind, manifest.Json), old is null ? null : ObjectPruner.Prune(kind, old.Json),
            hasNewTemplate, RunsFirst: runsFirst);
    }

    private static bool IsExported(ManifestObject manifest) => manifest.Json.At("metadata", "uid") is not null;

    /// <summary>An export also has the API server's defaults, which are no change.</summary>
    private static bool HaveSameTemplate(EvaluatedKind kind, ManifestObject old, ManifestObject manifest)
    {
        var (before, after) = (old.Json.At(kind.TemplatePath.AsSpan()), manifest.Json.At(kind.TemplatePath.AsSpan()));
        return (IsExported(old), IsExported(manifest)) switch
        {
            (true, false) => JsonPaths.Includes(before, after),
            (false, true) => JsonPaths.Includes(after, before),
            _ => JsonPaths.AreEqual(before, after),
        };
    }

    private static string? AnnotationOf(ManifestObject manifest, string name) => manifest.Json.TextAt("metadata", "annotations", name);

    /// <summary>Whether Helm, Argo CD or Flux leaves the object in the cluster when its manifest is removed.</summary>
    private static bool IsKept(ManifestObject manifest) =>
        AnnotationOf(manifest, "helm.sh/resource-policy") == "keep" || AnnotationOf(manifest, "helm.sh/hook") is not null
        || AnnotationOf(manifest, "argocd.argoproj.io/sync-options")?.Contains("Prune=false", StringComparison.Ordinal) == true
        || AnnotationOf(manifest, "kustomize.toolkit.fluxcd.io/prune") == "disabled";

    private static ObjectId ParseId(string text, string ns)
    {
        var parts = text.Split('/');
        if (parts.Length is not (2 or 3) || parts.Contains(""))
            throw new CommandException(ExitCode.Usage, $"--delete {text}: write KIND/NAME or KIND/NAMESPACE/NAME, such as deployment/web");
        // As in all names, the namespace may also come first.
        if (parts is [var first, var second, var name] && EvaluatedKind.Parse(first) is null && EvaluatedKind.Parse(second) is not null)
            parts = [second, first, name];
        if (EvaluatedKind.Parse(parts[0]) is not { } kind)
        {
            throw new CommandException(ExitCode.Usage,
                $"--delete {text}: the kind {parts[0]} is not evaluated; write one of {string.Join(", ", EvaluatedKind.All.Select(k => k.Name))}");
        }
        return new ObjectId(kind.Name, !kind.IsNamespaced ? null : parts.Length == 3 ? parts[1] : ns, parts[^1]);
    }
}
