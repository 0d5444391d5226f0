using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;

namespace Fabric.VirtualIps;

/// <summary>Other projects have lists of selectors where Fabric's objects have one.</summary>
public static class SelectorUnion
{
    /// <summary>Merges a list of selectors, any of which may match, into one. That is possible only for values of the same label.</summary>
    /// <returns>Null if everything is selected.</returns>
    /// <exception cref="FormatException">They can't be merged.</exception>
    public static ObjectSelector? Merge(ImmutableArray<ObjectSelector> selectors, string field)
    {
        if (selectors.IsEmpty || selectors.Any(s => s is null or { IsEmpty: true }))
            return null;
        if (selectors.DistinctBy(selector => CanonicalText(selector, field)).Count() == 1)
            return selectors[0];
        var terms = selectors.Select(s => s switch
        {
            { MatchLabels.Count: 1, MatchExpressions: null or [] } =>
                new ObjectSelectorExpression(s.MatchLabels.Keys.Single(), "In", [.. s.MatchLabels.Values]),
            { MatchLabels: null or { Count: 0 }, MatchExpressions: [{ Operator: "In" } only] } => only,
            _ => null,
        }).ToList();
        return terms.Contains(null) || terms.DistinctBy(term => term!.Key).Count() > 1
            ? throw new FormatException($"its {field} can't be written as one selector. Give the selected objects a common label, and select that")
            : new ObjectSelector(MatchExpressions: [terms[0]! with { Values = [.. terms.SelectMany(term => term!.Values ?? []).Distinct()] }]);
    }

    /// <summary>The same text for all spellings of a selector; empty if it selects everything.</summary>
    public static string CanonicalText(ObjectSelector? selector, string field)
    {
        if (selector?.ValidateOrNull(field) is not { } valid)
            return "";
        var labels = valid.MatchLabels?.Select(label => new LabelRequirement(label.Key, LabelOperator.In, [label.Value])) ?? [];
        var expressions = (valid.MatchExpressions ?? []).Select(e => new LabelRequirement(e.Key ?? "", Enum.Parse<LabelOperator>(e.Operator!), e.Values ?? []));
        return new LabelSelector(labels.Concat(expressions)).ToString();
    }
}
