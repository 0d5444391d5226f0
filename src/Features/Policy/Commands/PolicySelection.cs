using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The part of a node's policies that is about one pod or one policy.</summary>
internal static class PolicySelection
{
    public static PoliciesAnswer Of(PoliciesAnswer answer, string name)
    {
        var pods = answer.Pods.Where(p => p.Key == name || $"{p.Namespace}/{p.Name}" == name).ToHashSet();
        var ofPods = pods.SelectMany(p => p.Rules).Select(r => r.Id).ToHashSet();
        var ofPolicy = answer.Rules.Where(r => r.Policy.IsCalled(name)).Select(r => r.Id).ToHashSet();
        ImmutableArray<PolicyRuleEntry> rules = [.. answer.Rules.Where(r => ofPods.Contains(r.Id) || ofPolicy.Contains(r.Id))];
        var sets = rules.SelectMany(r => r.Peers ?? []).ToHashSet();
        return answer with
        {
            Pods =
            [
                .. answer.Pods.Where(pods.Contains),
                .. answer.Pods.Where(p => !pods.Contains(p))
                    .Select(p => p with { IngressPolicies = Called(p.IngressPolicies), EgressPolicies = Called(p.EgressPolicies) })
                    .Where(p => p.Rules.Any(r => ofPolicy.Contains(r.Id)) || p is not { IngressPolicies: [], EgressPolicies: [] }),
            ],
            Rules = rules,
            Sets = [.. answer.Sets.Where(s => sets.Contains(s.Name))],
            Faults = [.. answer.Faults.Where(f => f.Policy.IsCalled(name))],
        };

        ImmutableArray<PolicyRef> Called(ImmutableArray<PolicyRef> policies) => [.. policies.Where(p => p.IsCalled(name))];
    }
}
