using System.Text.Json;

namespace Fabric.Cilium;

/// <summary>One of a policy's rules while it is converted.</summary>
/// <param name="Path">Its position, such as <c>spec.egress[2]</c>.</param>
internal sealed record RuleContext(
    SourceObject Policy, JsonElement Rule, string Path, Direction Direction, bool IsDeny, CiliumInput Input, ConversionOutput Output)
{
    /// <summary>The rules of its list, including itself.</summary>
    public IReadOnlyList<JsonElement> Siblings { get; init; } = [];

    public bool IsClusterwide => Policy.Kind == SourceKinds.ClusterwidePolicy;

    public void Note(NoteKind kind, string field, string reason, string? remedy = null) => Output.Note(kind, Policy, $"{Path}.{field}", reason, remedy);

    /// <summary>Notes a part that Fabric can't express. The result must never allow more, so an allow rule loses it, and a deny rule denies more.</summary>
    public void Unsupported(string field, string reason, string remedy) =>
        Note(IsDeny ? NoteKind.Narrowed : NoteKind.LeftOut, field, IsDeny ? $"{reason} The rule denies more instead." : reason, remedy);
}
