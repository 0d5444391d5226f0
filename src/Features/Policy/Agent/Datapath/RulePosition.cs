using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Policy.Agent;

/// <summary>The table and priorities of a policy rule's flows, and the actions for a packet that matches the rule.</summary>
/// <remarks>Overlapping NetworkPolicy rules are in different lookup rounds: a packet that matches none is resubmitted with the next round's number.</remarks>
/// <param name="Priority">The priority of the flows for the rule's conditions.</param>
/// <param name="VerdictPriority">The priority of the flow for packets that meet all of them.</param>
/// <param name="Clauses">
/// The number of conditions that a packet must meet: the selected pod, the peer and the port if the rule names them, and the lookup round for a NetworkPolicy
/// rule. A rule for all traffic has one condition, whose flow applies the verdict.
/// </param>
public sealed record RulePosition(PipelineTable Table, ushort Priority, ushort VerdictPriority, int Clauses, ActionList Verdict)
{
    /// <summary>
    /// The number of NetworkPolicy rules that share a priority, and so the maximum number of conjunctions in a flow. Open vSwitch accepts 4,000, but each
    /// added conjunction writes the flow's whole text to the journal.
    /// </summary>
    public const int RulesPerPriority = 256;

    private const int Priorities = 59_000, DomainPriorities = PolicyPriority.Rules.ConjunctionVerdict - PolicyPriority.Rules.DomainRuleBase;

    internal static RulePosition Of(PolicyRule rule, RuleOrders orders)
    {
        var (table, clauses) = (TableOf(rule.Direction, rule.Tier), 1 + (rule.Peers is null ? 0 : 1) + (rule.Ports is null ? 0 : 1));
        if (rule is { Tier: PolicyTier.NetworkPolicy, Action: PolicyAction.Deny })
        {
            var denyPriority = (ushort)Math.Max(PolicyPriority.Rules.DenyRuleMax - orders.DenyRankOf(rule), PolicyPriority.Rules.DenyRuleMin);
            return new RulePosition(table, denyPriority, denyPriority, clauses, VerdictOf(rule));
        }
        // Domain rules take precedence over the rules in lookup rounds: their conntrack label keeps a connection allowed after the DNS answer expires.
        if (rule is { Tier: PolicyTier.NetworkPolicy, Domain: not null })
        {
            return new RulePosition(table, (ushort)(PolicyPriority.Rules.DomainRuleBase + rule.Id / RulesPerPriority % DomainPriorities),
                PolicyPriority.Rules.ConjunctionVerdict, clauses, VerdictOf(rule));
        }

        if (rule.Tier == PolicyTier.NetworkPolicy)
        {
            return rule.MatchesAll
                ? new RulePosition(table, PolicyPriority.Rules.AnyPeerAnyPort, PolicyPriority.Rules.AnyPeerAnyPort, clauses, VerdictOf(rule))
                : new RulePosition(
                    table, (ushort)(PolicyPriority.Rules.RuleBase + rule.Id / RulesPerPriority % Priorities), PolicyPriority.Rules.ConjunctionVerdict,
                    clauses + 1, VerdictOf(rule));
        }
        // Each rank has two priorities: a ClusterNetworkPolicy rule with both numbered and named ports becomes two rules, which may match the same packet.
        var priority = (ushort)(PolicyPriority.Rules.OrderedRuleMax - 2 * orders.RankOf(rule.Order) - (rule.MatchesAll || rule.HasNamedPorts ? 1 : 0));
        return new RulePosition(table, priority, priority, clauses, VerdictOf(rule));
    }

    /// <summary>The table of a direction's tier.</summary>
    internal static PipelineTable TableOf(PolicyDirection direction, PolicyTier tier) => (direction, tier) switch
    {
        (PolicyDirection.Egress, PolicyTier.Admin) => PipelineTable.EgressAdmin,
        (PolicyDirection.Egress, PolicyTier.NetworkPolicy) => PipelineTable.EgressPolicy,
        (PolicyDirection.Egress, _) => PipelineTable.EgressDefault,
        (_, PolicyTier.Admin) => PipelineTable.IngressAdmin,
        (_, PolicyTier.NetworkPolicy) => PipelineTable.IngressPolicy,
        _ => PipelineTable.IngressDefault,
    };

    /// <summary>The table that follows the three policy tables of a direction.</summary>
    internal static PipelineTable NextTable(PolicyDirection direction) =>
        direction == PolicyDirection.Egress ? PipelineTable.Forward : PipelineTable.Commit;

    private static ActionList VerdictOf(PolicyRule rule) => rule.Action switch
    {
        PolicyAction.Accept =>
        [
            FlowAction.Load(rule.Direction == PolicyDirection.Egress ? RegisterLayout.EgressRule : RegisterLayout.IngressRule,
                rule.Domain is null ? rule.Id : rule.DomainLabel),
            Goto(NextTable(rule.Direction)),
        ],
        PolicyAction.Pass => [Goto(rule.Tier switch
        {
            PolicyTier.Admin => TableOf(rule.Direction, PolicyTier.NetworkPolicy),
            PolicyTier.NetworkPolicy => TableOf(rule.Direction, PolicyTier.Baseline),
            _ => NextTable(rule.Direction),
        })],
        _ => PolicyFlows.DropActions(rule.LogsDrops),
    };
}

/// <summary>Maps each ClusterNetworkPolicy rule's order (its position in the evaluation) to a rank, which has its own OpenFlow priorities.</summary>
internal sealed class RuleOrders
{
    private const int MaxRanks = 29_900;

    // Null: each order is its own rank.
    private readonly int[]? _orders;

    private readonly uint[] _denyRules;

    private RuleOrders(int[]? orders, uint[] denyRules) => (_orders, _denyRules) = (orders, denyRules);

    /// <summary>
    /// Small orders are used directly as ranks, so a new one moves no other rule. Larger ones are numbered consecutively. With more than 29,900 of them,
    /// the remaining rules share the last priorities.
    /// </summary>
    internal static RuleOrders Of(IEnumerable<PolicyRule> rules)
    {
        int[] orders = [.. rules.Where(r => r.Tier != PolicyTier.NetworkPolicy).Select(r => r.Order).Distinct().Order()];
        uint[] denyRules = [.. rules.Where(r => r is { Tier: PolicyTier.NetworkPolicy, Action: PolicyAction.Deny }).Select(r => r.Id).Order()];
        return new RuleOrders(orders is [] || orders[0] >= 0 && orders[^1] < MaxRanks ? null : orders, denyRules);
    }

    /// <summary>The Deny rules of TrafficPolicies have no order. They are ranked by id, which decides the one that counts and logs a packet.</summary>
    internal int DenyRankOf(PolicyRule rule) => Array.BinarySearch(_denyRules, rule.Id);

    internal int RankOf(int order) => _orders is null ? order : Math.Min(Array.BinarySearch(_orders, order), MaxRanks - 1);
}
