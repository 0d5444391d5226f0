using System.Text.Json;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Writes a node's policies without their rules' ids, which depend on what was there before.</summary>
internal static class PolicyStateText
{
    public static IReadOnlyList<string> WithoutIds(PolicyState state)
    {
        var rules = state.Rules.Values.ToDictionary(rule => rule.Id, rule => Json(rule with { Id = 0 }));
        return
        [
            .. rules.Values.Order(StringComparer.Ordinal),
            .. state.Sets.Select(set => $"{set.Key}: {string.Join(", ", set.Value)}"),
            .. state.Pods.Values.Select(pod =>
                $"{Json(pod with { Rules = [] })}: {string.Join(", ", pod.Rules.Select(r => $"{r.Port} {rules[r.Rule]}").Order(StringComparer.Ordinal))}"),
        ];
    }

    private static string Json(PolicyRule rule) => JsonSerializer.Serialize(rule, PolicyJson.Default.PolicyRule);

    private static string Json(PodPolicies pod) => JsonSerializer.Serialize(pod, PolicyJson.Default.PodPolicies);
}
