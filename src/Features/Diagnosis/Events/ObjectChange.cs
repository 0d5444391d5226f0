using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The creation, edit or deletion of a Kubernetes object, with the changed fields.</summary>
/// <param name="Object">As in <c>NetworkPolicy shop/db</c>.</param>
/// <param name="Action">created, changed or deleted.</param>
/// <param name="Manager">The field manager, which names a program and not a user; null if it is not known, as for every deletion.</param>
public sealed record ObjectChange(DateTimeOffset At, [property: Redact(Sensitive.Description)] string Object,
    [property: Redact(Sensitive.Identifier)] string Action, ImmutableArray<FieldChange> Fields, string? Manager = null)
{
    public const string Created = "created", Changed = "changed", Deleted = "deleted";

    public override string ToString() => Manager is null ? $"{Object} was {Action}" : $"{Manager} {Action} {Object}";
}

/// <param name="Path">As in <c>spec.ingress[0].ports</c>.</param>
/// <param name="Before">In YAML's flow style; null if the field was not set.</param>
public sealed record FieldChange([property: Redact(Sensitive.Identifier)] string Path, string? Before = null, string? After = null)
{
    public override string ToString() => $"{Path}: {Before ?? "(not set)"} → {After ?? "(removed)"}";
}
