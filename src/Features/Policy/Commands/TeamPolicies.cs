using System.Collections.Immutable;
using Fabric.CommandLine;

namespace Fabric.Policy;

/// <summary>Builds what a team (a namespace-scoped user) sees of a node's policies: its own pods, and the rules that apply to them.</summary>
internal static class TeamPolicies
{
    public static PoliciesResult Filter(PoliciesResult node, TeamScope team)
    {
        ImmutableArray<SelectedPodEntry> pods = [.. node.Pods.Where(pod => pod.Namespace == team.Namespace && IsOwn(pod.Created, isUnknownOwn: !pod.Detached))];
        // A node that has one of the team's pods has also read the namespace's policies.
        var faults = node.Faults.Where(fault => IsInNamespace(fault.Policy) && IsOwn(fault.Created, isUnknownOwn: !pods.IsEmpty));
        var applied = pods.SelectMany(pod => pod.Rules, (_, rule) => rule.Id).ToHashSet();
        var rules = node.Rules.Where(rule => applied.Contains(rule.Id)).Select(rule => IsInNamespace(rule.Policy) ? rule : RedactClusterRule(rule));
        // The members of sets would tell which pods of other namespaces have a label.
        return new PoliciesResult(node.At, node.Node, pods, [.. rules], Sets: [], [.. faults],
            node.Conditions.IsEmpty ? [] : ["this node's rules may differ from the policies; the cluster's administrators can see why"],
            TeamScope.RedactAsOf(node.AsOf))
        {
            Audited = IsOwn(null, isUnknownOwn: !pods.IsEmpty) ? [.. node.Audited.Where(IsInNamespace)] : [],
        };

        bool IsInNamespace(PolicyRef policy) => policy.Namespace == team.Namespace;

        // A node that is cut off still has the pods and policies of an earlier namespace with the same name. An administrator's -n selects those too.
        bool IsOwn(DateTimeOffset? created, bool isUnknownOwn) =>
            team.Since == DateTimeOffset.MinValue || (created is null ? isUnknownOwn : created >= team.Since);
    }

    /// <summary>Hides a cluster-wide rule's peers and counters, which may reveal other namespaces' labels and traffic.</summary>
    private static PolicyRuleEntry RedactClusterRule(PolicyRuleEntry rule) => new(rule.Id, rule.Policy, rule.Part, rule.Direction, rule.Tier, rule.Order,
        rule.Action, rule.Network, ["(not shown)"], rule.Ports, rule.HasNamedPorts, Packets: null, Bytes: null);
}
