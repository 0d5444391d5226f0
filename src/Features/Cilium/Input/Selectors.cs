using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.VirtualIps;

namespace Fabric.Cilium;

/// <summary>Reads, compares and writes label selectors.</summary>
internal static class Selectors
{
    public const string NamespaceName = "kubernetes.io/metadata.name";

    /// <summary>Cilium's BGP selects nothing without a selector, so its manual has people exclude a value that no label has.</summary>
    private static readonly string[] s_placeholderValues = ["never-used-value", "will-match-and-announce-all-services"];

    public static ObjectSelector All { get; } = new();

    /// <returns>Null if the field is missing.</returns>
    public static ObjectSelector? Selector(this SourceField field)
    {
        if (!field.IsSet)
            return null;
        var labels = field["matchLabels"].Fields().Select(label => new ObjectSelectorExpression(label.Name, "In", [LabelValue(label.Field)]));
        var requirements = labels.Concat(field["matchExpressions"].Items().Select(ReadExpression));
        return Of(requirements.Where(r => r is not { Operator: "NotIn", Values: [var only] } || !s_placeholderValues.Contains(only)));
    }

    /// <summary>The selector that has all the requirements, in its shortest spelling.</summary>
    public static ObjectSelector Of(IEnumerable<ObjectSelectorExpression> requirements)
    {
        var labels = ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        var expressions = new List<ObjectSelectorExpression>();
        foreach (var requirement in requirements.DistinctBy(TextOf))
        {
            if (requirement is not { Operator: "In", Values: [var only] } || !labels.TryAdd(requirement.Key!, only))
                expressions.Add(requirement);
        }
        return new ObjectSelector(labels.ToImmutable(), [.. expressions]);
    }

    public static ObjectSelector OneOf(string label, IEnumerable<string> values) => Of([new(label, "In", [.. values])]);

    public static IEnumerable<ObjectSelectorExpression> Requirements(this ObjectSelector selector) =>
        (selector.MatchLabels?.Select(label => new ObjectSelectorExpression(label.Key, "In", [label.Value])) ?? []).Concat(selector.MatchExpressions ?? []);

    /// <summary>Whether it certainly selects everything that the other one selects.</summary>
    public static bool Covers(this ObjectSelector selector, ObjectSelector other) => selector.Requirements().All(required => other.Requirements().Any(given =>
        TextOf(given) == TextOf(required) || given.Key == required.Key && given.Operator == "In" && ValuesOf(given).All(value => Accepts(required, value))));

    /// <summary>Whether it certainly selects nothing that the other one selects.</summary>
    public static bool Excludes(this ObjectSelector selector, ObjectSelector other) => selector.Requirements().Any(one => other.Requirements()
        .Any(another => one.Key == another.Key && (Contradicts(one, another) || Contradicts(another, one))));

    public static bool IsSameAs(this ObjectSelector selector, ObjectSelector other) => selector.Covers(other) && other.Covers(selector);

    /// <returns>One selector for everything that any of them selects; null if there is none.</returns>
    public static ObjectSelector? Union(IEnumerable<ObjectSelector> selectors)
    {
        try
        {
            return SelectorUnion.Merge([.. selectors], "selectors") ?? All;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <returns>Null if it selects everything.</returns>
    public static JsonObject? ToJson(this ObjectSelector? selector) => selector is null or { IsEmpty: true } ? null : new JsonObject
    {
        ["matchLabels"] = selector.MatchLabels is { Count: > 0 } labels
            ? new JsonObject(labels.Select(label => KeyValuePair.Create(label.Key, (JsonNode?)label.Value))) : null,
        ["matchExpressions"] = selector.MatchExpressions is [_, ..] expressions
            ? new JsonArray([.. expressions.Select(e => new JsonObject { ["key"] = e.Key, ["operator"] = e.Operator, ["values"] = ValuesOf(e).ToJson() })])
            : null,
    };

    /// <returns>Null if there is no item.</returns>
    public static JsonArray? ToJson(this IEnumerable<string> items) => new JsonArray([.. items.Select(item => (JsonNode)item)]) is [_, ..] list ? list : null;

    private static ObjectSelectorExpression ReadExpression(SourceField field)
    {
        var name = field["operator"].RequiredText();
        ImmutableArray<string> values = [.. field["values"].Items().Select(LabelValue)];
        return (name, values.IsEmpty) is ("In" or "NotIn", false) or ("Exists" or "DoesNotExist", true)
            ? new ObjectSelectorExpression(field["key"].RequiredText(), name, values)
            : throw field.Invalid("In or NotIn with values, or Exists or DoesNotExist without");
    }

    private static string LabelValue(SourceField field) =>
        field.Json is { ValueKind: not System.Text.Json.JsonValueKind.String } ? throw field.Invalid("text in quotes") : field.Text() ?? "";

    private static bool Contradicts(ObjectSelectorExpression one, ObjectSelectorExpression other) =>
        one.Operator == "In" ? !ValuesOf(one).Any(value => Accepts(other, value)) : (one.Operator, other.Operator) is ("Exists", "DoesNotExist");

    private static bool Accepts(ObjectSelectorExpression requirement, string value) =>
        new ObjectSelector(MatchExpressions: [requirement]).Matches(ImmutableSortedDictionary<string, string>.Empty.Add(requirement.Key!, value));

    private static ImmutableArray<string> ValuesOf(ObjectSelectorExpression requirement) => requirement.Values ?? [];

    private static string TextOf(ObjectSelectorExpression e) => $"{e.Key} {e.Operator} {string.Join(',', ValuesOf(e).Order(StringComparer.Ordinal))}";
}
