using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Policy.Agent;

/// <summary>
/// Builds policy flows as parts: a flow consists of the parts of all rules that need the same match. Each function returns equal parts for equal input, so
/// that outdated parts can be removed again.
/// </summary>
/// <remarks>
/// A node evaluates egress rules for connections from its own pods, and ingress rules for connections to them. docs/ovs-pipeline.md shows the flows.
/// </remarks>
internal static class PolicyFlows
{
    /// <summary>
    /// Overlapping rules are matched in successive lookup rounds. Open vSwitch allows 64 resubmits per packet, so later rounds are merged into this one.
    /// </summary>
    internal const int LastRound = 24;

    private static readonly ActionList CopyToAgent = [new OutputAction(Ovs.OpenFlow.OfPort.Controller, 0)];

    /// <summary>The rule's verdict flow for packets that meet its conditions, and the clauses for its ports.</summary>
    internal static IEnumerable<PolicyFlowPart> ForRule(PolicyRule rule, RulePosition position)
    {
        if (position.Clauses == 1)
            yield break;
        yield return new PolicyFlowPart(
            PolicyOwner.Of(rule), Key(position.Table, position.VerdictPriority, Match.Any.ConjId(rule.Id)), rule.Id, position.Verdict);
        if (rule.Domain is not null)
            yield return DomainClause(rule, position);
        foreach (var ports in rule.Ports ?? [])
        {
            foreach (var match in PolicyMatches.Ports(ports))
                yield return Clause(PolicyOwner.Of(ports), rule, position, match, rule.Peers is null ? 2 : 3);
        }
    }

    /// <summary>The port clauses for later fragments, which only the userspace datapath needs, and a Pass rule's verdict on them.</summary>
    internal static IEnumerable<PolicyFlowPart> ForLaterFragments(PolicyRule rule, RulePosition position)
    {
        var clauses =
            from ports in (rule.Ports ?? []).Where(p => AllowsLaterFragments(rule, p)).DistinctBy(p => p.Protocol)
            from v6 in (bool[])[false, true]
            where !ports.IsIcmp || v6 == (ports.Protocol == PortRange.Icmpv6)
            select Clause(PolicyOwner.Of(ports), rule, position, PolicyMatches.LaterFragments(v6, ports.Protocol), rule.Peers is null ? 2 : 3);
        var hasPorts = rule.HasNamedPorts || (rule.Ports ?? []).Any(p => AllowsLaterFragments(rule, p));
        if (rule.Action != PolicyAction.Pass || position.Clauses == 1 || !hasPorts)
            return clauses;
        var verdicts =
            from v6 in (bool[])[false, true]
            let match = PolicyMatches.LaterFragments(v6, PortRange.Udp).ConjId(rule.Id)
            select new PolicyFlowPart(PolicyOwner.Of(rule), Key(position.Table, (ushort)(position.VerdictPriority + 1), match), rule.Id, SkipTiers(rule));
        return clauses.Concat(verdicts);
    }

    /// <summary>
    /// A later fragment may or may not belong to a Pass rule's port, so neither the rest of this tier nor the next can decide on it. It skips them all.
    /// </summary>
    private static ActionList SkipTiers(PolicyRule rule) => [Goto(RulePosition.NextTable(rule.Direction))];

    /// <summary>The peer clause for existing connections that a domain name rule has allowed. The clauses for new ones come from DNS answers.</summary>
    internal static PolicyFlowPart DomainClause(PolicyRule rule, RulePosition position) =>
        Clause(PolicyOwner.Domains, rule, position, Match.Any.Reg(ConntrackLayout.EgressRule, rule.DomainLabel), 2);

    /// <summary>The flows that advance a table's lookup round: a packet that matches no rule in one round is looked up again in the next.</summary>
    /// <param name="last">The number of the last round.</param>
    internal static IEnumerable<PolicyFlowPart> NextRoundFlows(PolicyDirection direction, int last)
    {
        var (table, round) = (RulePosition.TableOf(direction, PolicyTier.NetworkPolicy), RoundRegister(direction));
        return Enumerable.Range(0, last).Select(number => new PolicyFlowPart(PolicyOwner.Rounds,
            Key(table, PolicyPriority.Rules.NextRound, Match.Any.Reg(round, (uint)number)), 0,
            [FlowAction.Load(round, (uint)number + 1), FlowAction.Resubmit((byte)table)]));
    }

    /// <summary>The clause that restricts a NetworkPolicy rule with peers or ports to its lookup round.</summary>
    internal static PolicyFlowPart RoundClause(PolicyRule rule, RulePosition position, int round) => Clause(
        PolicyOwner.Rounds, rule, position, Match.Any.Reg(RoundRegister(rule.Direction), (uint)Math.Min(round, LastRound)), position.Clauses);

    private static Subfield RoundRegister(PolicyDirection direction) =>
        direction == PolicyDirection.Egress ? PolicyLayout.EgressRound : PolicyLayout.IngressRound;

    /// <summary>The peer clauses for one member of the rule's address sets.</summary>
    /// <param name="mark">The bit that is set for the member's exceptions; null if it has none.</param>
    internal static IEnumerable<PolicyFlowPart> ForPeer(
        PolicyRule rule, RulePosition position, string set, PolicyPeer peer, bool isUserspace, Subfield? mark = null)
    {
        var addresses = PolicyMatches.Peer(rule.Direction, peer.Block);
        if (mark is { } isExcepted)
            addresses = addresses.Reg(isExcepted, 0);
        if (OutsideSets.IsOutside(set))
            addresses = addresses.Reg(NodeMarks.BitOf(rule.Direction), 0);
        return ToNamedPort(addresses, rule, peer.Port, isUserspace).Select(match => Clause(PolicyOwner.Of(peer.Block), rule, position, match, 2));
    }

    /// <summary>The flows for one address of a pod that policies select.</summary>
    /// <param name="positionOf">Looks up a rule of the pod; null if the node does not know it.</param>
    internal static IEnumerable<PolicyFlowPart> ForPod(
        PodPolicies pod, Vni network, IpAddress address, Func<uint, (PolicyRule Rule, RulePosition Position)?> positionOf, bool isUserspace)
    {
        var (from, to) =
            (PolicyMatches.SelectedPod(PolicyDirection.Egress, network, address), PolicyMatches.SelectedPod(PolicyDirection.Ingress, network, address));
        var owner = PolicyOwner.Of(new Cidr(address, address.Width));
        foreach (var (_, flow) in DefaultDropFlows(pod, network, address))
            yield return new PolicyFlowPart(owner, flow, 0, DropActions(pod.LogsDrops));
        if (pod.AwaitsPolicies)
            yield break;
        var rules = pod.Rules.Select(r => (Applied: r, Entry: positionOf(r.Rule))).Where(r => r.Entry is not null).ToArray();
        foreach (var (applied, entry) in rules)
        {
            var (rule, position) = entry!.Value;
            foreach (var match in ToNamedPort(rule.Direction == PolicyDirection.Egress ? from : to, rule, applied.Port, isUserspace))
            {
                var isPassedFragment = rule.Action == PolicyAction.Pass && match.Find(OxmField.IpFrag) is not null;
                var verdict = isPassedFragment ? SkipTiers(rule) : position.Verdict;
                yield return position.Clauses == 1
                    ? new PolicyFlowPart(owner, Key(position.Table, PriorityOf(rule, position, applied), match), rule.Id, verdict)
                    : Clause(owner, rule, position, match, 1);
            }
        }
    }

    /// <summary>The priority of a rule for all peers, which has no conjunction.</summary>
    private static ushort PriorityOf(PolicyRule rule, RulePosition position, AppliedRule applied) =>
        applied.Port is not null && rule is { Tier: PolicyTier.NetworkPolicy, Action: PolicyAction.Accept }
            ? PolicyPriority.Rules.AnyPeerOnPort
            : position.Priority;

    /// <summary>The directions in which policies may drop a pod's connections, because the pod is isolated or a rule denies them.</summary>
    internal static PolicyDirection[] FilteredDirections(PodPolicies pod, Func<uint, PolicyRule?> ruleOf) => pod.AwaitsPolicies ? [] :
    [
        .. new[] { (PolicyDirection.Ingress, pod.IsIngressIsolated), (PolicyDirection.Egress, pod.IsEgressIsolated) }
            .Where(d => d.Item2 || pod.Rules.Any(r => ruleOf(r.Rule) is { Action: PolicyAction.Deny } rule && rule.Direction == d.Item1)).Select(d => d.Item1),
    ];

    /// <summary>The flows that drop a pod address's packets that no rule decides, because it is isolated or closed (policies not known yet).</summary>
    internal static IEnumerable<(PolicyDirection Direction, FlowKey Flow)> DefaultDropFlows(PodPolicies pod, Vni network, IpAddress address)
    {
        var (tier, priority) = pod.AwaitsPolicies
            ? (PolicyTier.Admin, PolicyPriority.Rules.PoliciesPending) : (PolicyTier.Baseline, PolicyPriority.Rules.Isolated);
        if (pod.AwaitsPolicies || pod.IsEgressIsolated)
            yield return DropFlow(PolicyDirection.Egress);
        if (pod.AwaitsPolicies || pod.IsIngressIsolated)
            yield return DropFlow(PolicyDirection.Ingress);

        (PolicyDirection, FlowKey) DropFlow(PolicyDirection direction) =>
            (direction, Key(RulePosition.TableOf(direction, tier), priority, PolicyMatches.SelectedPod(direction, network, address)));
    }

    /// <summary>The flows that let the node reach all pods of the default network, installed while policies select any pod.</summary>
    internal static IEnumerable<PolicyFlowPart> ForNode(BridgeEvent.BridgeConfigured bridge)
    {
        foreach (var block in bridge.PodCidrs)
        {
            yield return new PolicyFlowPart(PolicyOwner.Node, Key(PipelineTable.IngressAdmin, PolicyPriority.Rules.OwnNode,
                PolicyMatches.SelectedPod(PolicyDirection.Egress, bridge.Vni, GatewayEndpoint.HostSourceOf(block))), 0, [Goto(PipelineTable.Commit)]);
        }
    }

    /// <summary>Applies the verdict on its real server to open connections that the bridge tracks with the address that the pod dialled.</summary>
    internal static PolicyFlowPart ForHostTranslated(Vni network, ConnectionTuple dialled, bool isAllowed)
    {
        var match = PolicyMatches.Existing(network, dialled);
        return new(PolicyOwner.Of(new Cidr(dialled.Source, dialled.Source.Width)),
            Key(PipelineTable.EgressAdmin, PolicyPriority.Rules.HostTranslated, match), 0,
            isAllowed ? [Goto(PipelineTable.Forward)] : ActionList.Drop);
    }

    /// <summary>Whether a part that belongs to no rule is an exemption from the rules, or continues to further allow rules.</summary>
    internal static bool OnlyAllows(PolicyFlowPart part) =>
        part.Owner == PolicyOwner.Rounds || !part.IsDrop && part.Key.Priority is PolicyPriority.Rules.OwnNode or PolicyPriority.Rules.HostTranslated;

    /// <summary>Drops a packet. For logging, the agent gets a copy, rate-limited by <see cref="DropMeter"/>.</summary>
    internal static ActionList DropActions(bool logs) => logs ? CopyToAgent : ActionList.Drop;

    /// <summary>
    /// Limits the copies of dropped packets to about 50 a second for the whole node. The datapath enforces the limit, so excess packets cost neither
    /// ovs-vswitchd nor the agent anything. No flow refers to this meter, so deleting it leaves no pod unprotected.
    /// </summary>
    internal static Meter DropMeter { get; } = new(Meter.Controller, RateKilobits: 32, BurstKilobits: 64);

    /// <summary>The same meter while flow records are on: about 1,600 SYN packets a second, of which each pod has its <see cref="DropShares"/>.</summary>
    internal static Meter RecordMeter { get; } = new(Meter.Controller, RateKilobits: 1024, BurstKilobits: Meter.MaxControllerBurstKilobits);

    /// <summary>
    /// The userspace datapath matches each fragment separately, and only the first has ports. The later ones may pass any rule that allows or passes a UDP
    /// port or an ICMP type. If the first is dropped, <see cref="FragmentFlows"/> stop them.
    /// </summary>
    private static bool AllowsLaterFragments(PolicyRule rule, PortRange? ports) =>
        rule.Action != PolicyAction.Deny && ports is { Protocol: PortRange.Udp or PortRange.Icmp or PortRange.Icmpv6, IsAll: false };

    /// <summary>Restricts a match on a pod to the port number that the rule's named port has in that pod. A null port leaves the match as it is.</summary>
    private static IEnumerable<Match> ToNamedPort(Match pod, PolicyRule rule, PortRange? port, bool isUserspace) =>
        isUserspace && AllowsLaterFragments(rule, port) ? pod.ToPorts(port).Append(pod.LaterFragments(PortRange.Udp)) : pod.ToPorts(port);

    private static PolicyFlowPart Clause(PersistenceId owner, PolicyRule rule, RulePosition position, Match match, int clause) =>
        new(owner, Key(position.Table, position.Priority, match), rule.Id, [FlowAction.Conjunction(rule.Id, clause, position.Clauses)]);

    private static FlowKey Key(PipelineTable table, ushort priority, Match match) => new((byte)table, priority, match);
}

/// <summary>A rule's part in a flow.</summary>
/// <param name="Owner">The flow's owner in the plan, the same for all parts of a flow.</param>
/// <param name="Rule">The rule's id; 0 if the part belongs to no rule.</param>
/// <param name="Actions">A conjunction, or the actions for the packet.</param>
internal readonly record struct PolicyFlowPart(PersistenceId Owner, FlowKey Key, uint Rule, ActionList Actions)
{
    /// <summary>If several rules match the same packets, the lowest value wins. Rules that drop come first.</summary>
    public int Precedence => IsDrop ? 0 : Actions.Count;

    public bool IsDrop => Actions is [] or [OutputAction];
}

/// <summary>
/// The keys that group policy flows in the plan (the desired flows). Plans are compared by owner, so owners must be few, and a change must touch few flows.
/// </summary>
/// <remarks>These ids sort after those of pod ports, so a flow change that adds a pod names the pod first.</remarks>
public static class PolicyOwner
{
    public const string Kind = "rule";

    /// <summary>The owner of the flows that apply to all pods.</summary>
    public static PersistenceId Node { get; } = new(Kind, "node");

    /// <summary>The owner of the flows that set the evaluation order of rules.</summary>
    public static PersistenceId Rounds { get; } = new(Kind, "rounds");

    /// <summary>The owner of the flows that keep connections to domain names allowed.</summary>
    public static PersistenceId Domains { get; } = new(Kind, "domains");

    public static PersistenceId Of(PolicyRule rule) => new(Kind, rule.Id.ToString(System.Globalization.CultureInfo.InvariantCulture));

    public static PersistenceId Of(PortRange ports) => new(Kind, PortRange.All(ports.Protocol).ToString());

    /// <summary>The owner of up to 256 neighbouring addresses.</summary>
    public static PersistenceId Of(Cidr block) =>
        new(Kind, new Cidr(block.Network, Math.Min(block.PrefixLength, block.Network.Width - 8)).ToString());
}
