using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Diagnosis;
using Fabric.Egress.Agent;
using Fabric.IpPools.Agent;
using Fabric.Kubernetes;

namespace Fabric.WhatIf.Agent;

/// <summary>An object as it is and as it would be.</summary>
/// <param name="Before">Null if it does not exist. For a workload that can't be read, its previous manifest.</param>
/// <param name="After">Null if it would be deleted.</param>
internal sealed record AppliedObject(ProposedObject Proposed, EvaluatedKind Kind, JsonElement? Before, JsonElement? After, ImmutableArray<FieldChange> Fields)
{
    public ObjectId Id => Proposed.Id;

    /// <summary>Whether the manifest that was last applied is known.</summary>
    public bool HasPrevious { get; init; }

    public string Action { get; } = After is null ? ObjectAction.Deleted
        : Before is null ? ObjectAction.Added
        : !Proposed.HasNewTemplate && JsonPaths.AreEqual(Proposed.Base, Proposed.Manifest) ? ObjectAction.Reverted
        : ObjectAction.Changed;

    public bool IsChanged => Before is null || After is null || !Fields.IsEmpty || Proposed.HasNewTemplate;
}

/// <summary>Applies a proposed change to copies of the live objects.</summary>
internal static class ObjectChanges
{
    /// <exception cref="WhatIfException">An object is invalid, or one that the user has named does not exist.</exception>
    public static ImmutableArray<AppliedObject> Apply(ProposedChange change, LiveObjects live)
    {
        // An object that is both applied and deleted is deleted.
        var objects = change.Objects.GroupBy(proposed => proposed.Id, (_, same) => same.Last());
        return [.. objects.Select(proposed => Apply(proposed, live)).OfType<AppliedObject>()];
    }

    /// <summary>In the wrong namespace or cluster, every change would look harmless.</summary>
    /// <exception cref="WhatIfException">A namespace does not exist, or none of the previous objects does.</exception>
    public static void CheckTarget(ProposedChange change, LiveObjects live)
    {
        var known = live.Objects.Keys.Concat(change.Objects.Select(proposed => proposed.Id)).Where(id => id.Kind == EvaluatedKind.Namespace)
            .Select(id => id.Name).ToHashSet();
        if (change.Objects.FirstOrDefault(proposed => proposed is { Manifest: not null, Id.Namespace: { } ns } && !known.Contains(ns)) is { } homeless)
            throw Invalid(homeless, $"there is no namespace {homeless.Id.Namespace}: check -n and kubectl's context, or add the Namespace to the files");
        var previous = change.Objects
            .Where(proposed => proposed is { Base: not null, RunsFirst: false } && proposed.Id.Namespace == change.Namespace)
            .Where(proposed => live.ListedKinds.Contains(proposed.Id.Kind)).ToArray();
        if (previous is [var first, ..] && !previous.Any(proposed => live.Objects.ContainsKey(proposed.Id)))
        {
            throw Invalid(first, $"no object of --base exists in namespace {change.Namespace}: check -n and kubectl's context. "
                + "Leave out --base for a first installation");
        }
    }

    /// <returns>Null for the deletion of an object that is gone already.</returns>
    private static AppliedObject? Apply(ProposedObject proposed, LiveObjects live)
    {
        var kind = EvaluatedKind.Named(proposed.Id.Kind) ?? throw Invalid(proposed, "this kind is not evaluated: use the cluster's version of kubectl fabric");
        var previous = proposed.Base is { } given && IsValid(kind, given) ? ObjectPruner.Prune(kind, given) : (JsonElement?)null;
        var current = live.Objects.TryGetValue(proposed.Id, out var found) ? found : kind.Role == KindRole.Workload ? previous : null;
        var before = current is { } json ? ObjectMerge.WithDefaults(kind, JsonObject.Create(json)!) : null;
        if (proposed.Manifest is not { } manifest)
        {
            var isAbsent = before is null && (live.ListedKinds.Contains(kind.Name) || kind.Role != KindRole.Workload || kind.Name == EvaluatedKind.Pod);
            return !isAbsent ? new AppliedObject(proposed, kind, ElementOf(before), null, [])
                : proposed.MustExist ? throw Invalid(proposed, "there is no such object: check its name, and its namespace with -n") : null;
        }
        Validate(proposed, kind, manifest);
        previous ??= live.LastApplied.TryGetValue(proposed.Id, out var lastApplied) && IsValid(kind, lastApplied) ? lastApplied : null;
        var after = ObjectMerge.Apply(kind, current, previous, ObjectPruner.Prune(kind, manifest));
        return new AppliedObject(proposed, kind, ElementOf(before), ElementOf(after), before is null ? [] : [.. FieldDiff.Compare(before, after)])
        {
            HasPrevious = previous is not null,
        };
    }

    private static JsonElement? ElementOf(JsonObject? json) => json is null ? null : JsonElement.Parse(json.ToJsonString());

    private static bool IsValid(EvaluatedKind kind, JsonElement manifest) =>
        EvaluatedKind.Of(manifest) == kind && FindProblem(kind, manifest, "default") is null;

    private static void Validate(ProposedObject proposed, EvaluatedKind kind, JsonElement manifest)
    {
        var ns = proposed.Id.Namespace ?? "";
        if (EvaluatedKind.Of(manifest) != kind || kind.IdOf(manifest, ns) != proposed.Id)
            throw Invalid(proposed, "its manifest is that of another object");
        if (FindProblem(kind, manifest, ns) is { } problem)
            throw Invalid(proposed, problem);
    }

    private static string? FindProblem(EvaluatedKind kind, JsonElement manifest, string ns)
    {
        if (ManifestValidator.Check(kind, manifest, ns).ToArray() is [_, ..] problems)
            return string.Join("; ", problems);
        try
        {
            var pruned = ObjectPruner.Prune(kind, manifest);
            if (kind.Role == KindRole.EgressAddress)
                _ = EgressPreview.Of(pruned.Deserialize(EgressAddressObject.Resource.Json)!);
            if (kind.Role == KindRole.EndpointSlice)
                _ = pruned.Deserialize(EndpointSliceObject.Resource.Json);
            return kind.Role == KindRole.Pool ? PoolPreview.FaultOf(pruned.Deserialize(PodIPPoolObject.Resource.Json)!) : null;
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            return e is JsonException wrongType ? ManifestValidator.WrongType(wrongType) : e.Message;
        }
    }

    private static WhatIfException Invalid(ProposedObject proposed, string problem) => new($"{proposed.File} ({proposed.Id}): {problem}", "body", "");
}
