using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Counts which fields of the policies have had a part in decisions, so that a generator that has gone blind is seen.</summary>
internal sealed class Coverage
{
    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);

    public int this[string what] => _counts.GetValueOrDefault(what);

    public void Count(string what) => _counts[what] = this[what] + 1;

    /// <summary>Counts a decision by its direction, tier and outcome, and each field and value that stands in the rules that were read for it.</summary>
    public void Count(string direction, Decision decision)
    {
        var outcome = decision.IsAllowed switch { true => "allowed", false => "denied", null => "open" };
        Count($"{direction} {outcome} by {decision.Tier}");
        foreach (var what in decision.Read.SelectMany(Fields).Distinct())
            Count(what);
    }

    /// <summary>What has been counted less than <paramref name="least"/> times.</summary>
    public IEnumerable<string> Rare(IEnumerable<string> expected, int least) =>
        expected.Where(what => this[what] < least).Select(what => $"{what}: {this[what]}");

    public override string ToString() => string.Join('\n', _counts.Select(count => $"{count.Value,7} {count.Key}"));

    /// <summary>A part of an object as fields: <c>NetworkPolicy ingress.from.ipBlock.except</c>; an empty one ends in <c>={}</c>.</summary>
    private static IEnumerable<string> Fields(JsonNode read)
    {
        var path = string.Join('.', read.GetPath().Split('.').Skip(2).Select(step => step.Split('[')[0]));
        return Fields(read, $"{read.Root.Text("kind")} {path}");
    }

    private static IEnumerable<string> Fields(JsonNode? node, string path) => node switch
    {
        JsonObject { Count: 0 } or JsonArray { Count: 0 } => [$"{path}={{}}"],
        JsonObject fields => [path, .. fields.SelectMany(field => Fields(field.Value, path.EndsWith("Labels", StringComparison.Ordinal) ? path : $"{path}.{field.Key}"))],
        JsonArray items => [path, .. items.SelectMany(item => Fields(item, path))],
        JsonValue value when path.EndsWith(".port", StringComparison.Ordinal) => [$"{path}={(value.GetValueKind() == JsonValueKind.String ? "name" : "number")}"],
        JsonValue value when path.EndsWith("action", StringComparison.Ordinal) || path.EndsWith("operator", StringComparison.Ordinal)
            || path.EndsWith("protocol", StringComparison.Ordinal) || path.EndsWith("policyTypes", StringComparison.Ordinal) => [$"{path}={value.GetValue<string>()}"],
        _ => [path],
    };
}
