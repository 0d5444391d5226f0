using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Fabric.Diagnosis;

/// <summary>Compares two versions of a JSON object.</summary>
public static class FieldDiff
{
    private const int MaxChanges = 12, MaxLength = 300;

    public static ImmutableArray<FieldChange> Compute(byte[] before, byte[] after)
    {
        var changes = Compare("", JsonNode.Parse(before), JsonNode.Parse(after)).Take(MaxChanges + 1).ToImmutableArray();
        return changes.Length > MaxChanges ? changes.SetItem(MaxChanges, new FieldChange("further fields", "…", "…")) : changes;
    }

    /// <summary>All changed fields, in the order of the object.</summary>
    public static IEnumerable<FieldChange> Compare(JsonNode? before, JsonNode? after) => Compare("", before, after);

    private static IEnumerable<FieldChange> Compare(string path, JsonNode? before, JsonNode? after) => (before, after) switch
    {
        _ when JsonNode.DeepEquals(before, after) => [],
        (JsonObject old, JsonObject current) => old.Concat(current).Select(field => field.Key).Distinct()
            .SelectMany(name => Compare(path.Length == 0 ? name : $"{path}.{name}", old[name], current[name])),
        (JsonArray old, JsonArray current) => CompareLists(path, old, current),
        _ => [new FieldChange(path, Shorten(before), Shorten(after))],
    };

    /// <summary>Skips the common suffix, so that an inserted or removed element does not make all later ones look changed.</summary>
    private static IEnumerable<FieldChange> CompareLists(string path, JsonArray before, JsonArray after)
    {
        var common = before.Reverse().Zip(after.Reverse()).TakeWhile(pair => JsonNode.DeepEquals(pair.First, pair.Second)).Count();
        return Enumerable.Range(0, Math.Max(before.Count, after.Count) - common)
            .SelectMany(i => Compare($"{path}[{i}]", ElementAt(before, i), ElementAt(after, i)));

        JsonNode? ElementAt(JsonArray list, int index) => index < list.Count - common ? list[index] : null;
    }

    private static string? Shorten(JsonNode? value) =>
        value is null ? null : Format(value) is { Length: > MaxLength } text ? $"{text[..MaxLength]}…" : Format(value);

    private static string Format(JsonNode? value) => value switch
    {
        JsonObject fields => $"{{{string.Join(", ", fields.Where(field => field.Value is not null).Select(field => $"{field.Key}: {Format(field.Value)}"))}}}",
        JsonArray list => $"[{string.Join(", ", list.Select(Format))}]",
        _ => $"{value}" is { Length: > 0 } text ? text : "\"\"",
    };
}
