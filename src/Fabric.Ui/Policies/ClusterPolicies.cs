using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Policies;

/// <summary>Merges the policy state of all nodes' journals into a cluster-wide view.</summary>
internal static class ClusterPolicies
{
    /// <summary>All policies that select at least one pod, with their pod counts.</summary>
    public static IEnumerable<(PolicyRef Policy, int Pods)> List(IEnumerable<PoliciesResult> nodes) =>
        nodes.SelectMany(PoliciesOfPods).GroupBy(p => p).Select(p => (p.Key, p.Count())).OrderBy(p => p.Key);

    /// <summary>Each node's output of <c>fabric policies</c> at a moment.</summary>
    public static async Task<ImmutableArray<PoliciesResult>> ReadAsync(ClusterIndex cluster, DateTimeOffset? at, CancellationToken cancellationToken) =>
    [
        .. from node in await cluster.StatesAtAsync(at, cancellationToken)
           where node.State is not null
           select PolicyResults.Policies(new TimestampedState(node.State.Moment.Time, node.Node.Node, node.State.State), null, [], []),
    ];

    /// <summary>Merges all nodes' views of one policy. The rules are the same everywhere, but their ids are local to a node, so they are renumbered.</summary>
    public static PoliciesResult Merge(IEnumerable<PoliciesResult> nodes, string policy)
    {
        var parts = nodes.Select(n => PolicySelection.Filter(n, policy)).ToArray();
        var rules = parts.SelectMany(p => p.Rules).DistinctBy(Key).Select((r, i) => r with { Id = (uint)i + 1 }).ToArray();
        var idsByKey = rules.ToDictionary(Key, r => r.Id);
        return parts[0] with
        {
            Pods =
            [
                .. parts.SelectMany(node => node.Pods.Select(pod => pod with { Rules = [.. Renumber(pod.Rules, node.Rules)] }))
                    .OrderBy(p => p.Key, StringComparer.Ordinal),
            ],
            Rules = [.. rules],
            Sets =
            [
                .. parts.SelectMany(p => p.Sets).GroupBy(s => s.Name)
                    .Select(s => new PeerSetEntry(s.Key, [.. s.SelectMany(m => m.Members).Distinct().Order()])),
            ],
        };

        IEnumerable<AppliedRuleEntry> Renumber(ImmutableArray<AppliedRuleEntry> applied, ImmutableArray<PolicyRuleEntry> nodeRules)
        {
            var newIds = nodeRules.ToDictionary(r => r.Id, r => idsByKey[Key(r)]);
            return applied.Where(r => newIds.ContainsKey(r.Id)).Select(r => r with { Id = newIds[r.Id] });
        }

        static (PolicyRef, string, PolicyDirection, NetworkName?) Key(PolicyRuleEntry r) => (r.Policy, r.Part, r.Direction, r.Network);
    }

    private static IEnumerable<PolicyRef> PoliciesOfPods(PoliciesResult node)
    {
        var policyByRule = node.Rules.ToDictionary(r => r.Id, r => r.Policy);
        return node.Pods.SelectMany(p => p.IngressPolicies.Concat(p.EgressPolicies).Concat(p.Rules.Select(r => policyByRule[r.Id])).Distinct());
    }
}
