using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The part of a node's policies that is about one pod or one policy.</summary>
internal static class PolicySelection
{
    public static PoliciesResult Filter(PoliciesResult result, string name)
    {
        var pods = result.Pods.Where(p => p.Key == name || $"{p.Namespace}/{p.Name}" == name).ToHashSet();
        var podRuleIds = pods.SelectMany(p => p.Rules).Select(r => r.Id).ToHashSet();
        var policyRuleIds = result.Rules.Where(r => r.Policy.MatchesName(name)).Select(r => r.Id).ToHashSet();
        ImmutableArray<PolicyRuleEntry> rules = [.. result.Rules.Where(r => podRuleIds.Contains(r.Id) || policyRuleIds.Contains(r.Id))];
        var sets = rules.SelectMany(r => r.Peers ?? []).ToHashSet();
        return result with
        {
            Pods =
            [
                .. result.Pods.Where(pods.Contains),
                .. result.Pods.Where(p => !pods.Contains(p))
                    .Select(p => p with { IngressPolicies = Matching(p.IngressPolicies), EgressPolicies = Matching(p.EgressPolicies) })
                    .Where(p => p.Rules.Any(r => policyRuleIds.Contains(r.Id)) || p is not { IngressPolicies: [], EgressPolicies: [] }),
            ],
            Rules = rules,
            Sets = [.. result.Sets.Where(s => sets.Contains(s.Name))],
            Faults = [.. result.Faults.Where(f => f.Policy.MatchesName(name))],
        };

        ImmutableArray<PolicyRef> Matching(ImmutableArray<PolicyRef> policies) => [.. policies.Where(p => p.MatchesName(name))];
    }
}
