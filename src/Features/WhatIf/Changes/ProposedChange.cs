using System.Collections.Immutable;
using System.Text.Json;

namespace Fabric.WhatIf;

/// <summary>A change that has not been applied. It has only the fields that <see cref="ObjectPruner"/> keeps, so it contains no secrets.</summary>
/// <param name="Namespace">The namespace of objects that specify none.</param>
/// <param name="Drained">The nodes that would be drained.</param>
/// <param name="Others">The objects of kinds that are not evaluated. With a base, only those that differ from it.</param>
/// <param name="HasBase">Whether the previous version of the manifests is known.</param>
/// <param name="Enforces">Whether its policies count as enforced even in audit mode.</param>
public sealed record ProposedChange(
    string Namespace, ImmutableArray<ProposedObject> Objects, ImmutableArray<string> Drained, ImmutableArray<OtherObject> Others, bool HasBase = false,
    bool Enforces = false)
{
    /// <summary>The API server accepts objects of up to 1.5 MiB, and a change may have thousands of smaller ones.</summary>
    public const int MaxBytes = 8 << 20;

    /// <summary>How far back connections count by default. Nodes keep their records as long.</summary>
    public static TimeSpan DefaultPeriod { get; } = TimeSpan.FromDays(7);
}

/// <summary>An object of an <see cref="EvaluatedKind"/> that would be applied or deleted.</summary>
/// <param name="File">Where it comes from: a file, a chart's template, or an option.</param>
/// <param name="Manifest">Null if it would be deleted.</param>
/// <param name="Base">Its previous manifest; null if that is not known.</param>
/// <param name="HasNewTemplate">Whether a workload's pod template differs from the base in any field, including those that were pruned.</param>
/// <param name="MustExist">Whether the user has named it for deletion, so that its absence is a mistake.</param>
/// <param name="RunsFirst">Whether it is a hook that is applied, and finishes, before all other objects.</param>
public sealed record ProposedObject(
    ObjectId Id, string File, JsonElement? Manifest = null, JsonElement? Base = null, bool HasNewTemplate = false, bool MustExist = false,
    bool RunsFirst = false);

/// <summary>An object, or a field of one, that is not evaluated.</summary>
/// <param name="Action">added, changed, deleted, or applied if its previous version is not known.</param>
/// <param name="Field">Null for the whole object.</param>
/// <param name="AffectsNetwork">False only for the kinds that are known not to decide which connections work.</param>
/// <param name="Accepted">The reason in the file of accepted findings; null unless that lists the object.</param>
public sealed record OtherObject(ObjectId Id, string File, string Action, string? Field = null, bool AffectsNetwork = true, string? Accepted = null)
{
    /// <summary>Whether it might break a connection without a finding.</summary>
    public bool IsDoubtful() => AffectsNetwork && Accepted is null;
}

/// <summary>What a change does to an object.</summary>
public static class ObjectAction
{
    public const string Added = "added", Changed = "changed", Deleted = "deleted", Applied = "applied", Drained = "drained";

    /// <summary>Its manifest is unchanged, and would undo a change that was made in the cluster.</summary>
    public const string Reverted = "reverted";
}
