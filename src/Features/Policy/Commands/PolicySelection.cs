using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Policy;

/// <summary>The part of a node's policies that is about one pod or one policy.</summary>
internal static class PolicySelection
{
    public static PoliciesResult Filter(PoliciesResult result, string name) => Filter(result, new NameSelection(name, null));

    public static PoliciesResult Filter(PoliciesResult result, NameSelection selection)
    {
        // An unqualified name means a cluster-wide policy, if there is one.
        var name = selection.Name is { Kind: EndpointKind.Any } && !result.Rules.Any(r => r.Policy.MatchesName(selection.Text)) ? selection.Name : null;
        var pods = result.Pods.Where(p => p.Key == selection.Text || selection.MatchesPod($"{p.Namespace}/{p.Name}")).ToHashSet();
        var podRuleIds = pods.SelectMany(p => p.Rules).Select(r => r.Id).ToHashSet();
        var policyRuleIds = result.Rules.Where(r => IsNamed(r.Policy)).Select(r => r.Id).ToHashSet();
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
            Faults = [.. result.Faults.Where(f => IsNamed(f.Policy))],
        };

        ImmutableArray<PolicyRef> Matching(ImmutableArray<PolicyRef> policies) => [.. policies.Where(IsNamed)];

        bool IsNamed(PolicyRef policy) => policy.MatchesName(selection.Text) || name?.HasKey($"{policy.Namespace}/{policy.Name}") == true;
    }
}
