using System.Collections.Immutable;
using Fabric.CommandLine;

namespace Fabric.WhatIf;

/// <summary>Derives a change from two versions of the manifests. It runs on the user's machine, so that unevaluated objects stay there.</summary>
internal static class ManifestComparison
{
    /// <param name="previous">Null if the previous version is not known.</param>
    /// <param name="deleted">As <c>KIND/NAME</c> or <c>KIND/NAMESPACE/NAME</c>.</param>
    /// <exception cref="CommandException">An object to delete is not written correctly.</exception>
    public static ProposedChange Compare(
        string ns, ImmutableArray<ManifestObject> proposed, ImmutableArray<ManifestObject>? previous, IEnumerable<string> deleted, IEnumerable<string> drained)
    {
        var (objects, others) = (new List<ProposedObject>(), new List<OtherObject>());
        var remaining = (previous ?? []).DistinctBy(KeyOf).ToDictionary(KeyOf);
        foreach (var manifest in proposed)
        {
            if (remaining.Remove(KeyOf(manifest), out var old) && JsonPaths.AreEqual(old.Json, manifest.Json))
                continue;
            if (manifest.Kind is { } kind)
                objects.Add(Applied(kind, manifest, old));
            else
                others.Add(new(manifest.Id, manifest.File, previous is null ? ObjectAction.Applied : old is null ? ObjectAction.Added : ObjectAction.Changed));
        }
        foreach (var gone in remaining.Values.Where(manifest => !IsKept(manifest)))
        {
            if (gone.Kind is { } kind)
                objects.Add(new ProposedObject(gone.Id, gone.File, Base: ObjectPruner.Prune(kind, gone.Json)));
            else
                others.Add(new OtherObject(gone.Id, gone.File, ObjectAction.Deleted));
        }
        objects.AddRange(deleted.Select(text => new ProposedObject(ParseId(text, ns), "--delete", MustExist: true)));
        return new ProposedChange(ns, [.. objects], [.. drained.Distinct()], [.. others], HasBase: previous is not null);
    }

    private static (bool IsEvaluated, ObjectId Id) KeyOf(ManifestObject manifest) => (manifest.Kind is not null, manifest.Id);

    private static ProposedObject Applied(EvaluatedKind kind, ManifestObject manifest, ManifestObject? old)
    {
        var hasNewTemplate = kind.Role == KindRole.Workload && old is not null
            && !JsonPaths.AreEqual(old.Json.At(kind.TemplatePath.AsSpan()), manifest.Json.At(kind.TemplatePath.AsSpan()));
        return new ProposedObject(
            manifest.Id, manifest.File, ObjectPruner.Prune(kind, manifest.Json), old is null ? null : ObjectPruner.Prune(kind, old.Json), hasNewTemplate);
    }

    /// <summary>Whether Helm, Argo CD or Flux leaves the object in the cluster when its manifest is removed.</summary>
    private static bool IsKept(ManifestObject manifest)
    {
        return Annotation("helm.sh/resource-policy") == "keep" || Annotation("helm.sh/hook") is not null
            || Annotation("argocd.argoproj.io/sync-options")?.Contains("Prune=false", StringComparison.Ordinal) == true
            || Annotation("kustomize.toolkit.fluxcd.io/prune") == "disabled";

        string? Annotation(string name) => manifest.Json.TextAt("metadata", "annotations", name);
    }

    private static ObjectId ParseId(string text, string ns)
    {
        var parts = text.Split('/');
        if (parts.Length is not (2 or 3) || parts.Contains(""))
            throw new CommandException(ExitCode.Usage, $"--delete {text}: write KIND/NAME or KIND/NAMESPACE/NAME, such as deployment/web");
        if (EvaluatedKind.Parse(parts[0]) is not { } kind)
        {
            throw new CommandException(ExitCode.Usage,
                $"--delete {text}: the kind {parts[0]} is not evaluated; write one of {string.Join(", ", EvaluatedKind.All.Select(k => k.Name))}");
        }
        return new ObjectId(kind.Name, !kind.IsNamespaced ? null : parts.Length == 3 ? parts[1] : ns, parts[^1]);
    }
}
