using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Evaluates network policies with the same result as the bridge's flows, and reports which rule decided and which nearly matched.</summary>
/// <remarks>It does not know that a node's connections to its own pods are exempt. Not thread-safe.</remarks>
public sealed class PolicyEvaluator(PolicyState state)
{
    private const int MaxNearMisses = 3;

    private readonly Dictionary<string, PeerIndex> _sets = [];

    public PolicyState State => state;

    /// <summary>The domain names of a connection's target. Without it, rules with domain names match nothing.</summary>
    public Func<ConnectionTuple, IEnumerable<string>>? NamesOf { get; set; }

    /// <summary>The targets that no domain name allows.</summary>
    public InClusterAddresses Cluster { get; set; } = InClusterAddresses.None;

    /// <summary>Supplies a set's members at one address, for peers that the state's sets don't have. It returns null to leave a set to the state.</summary>
    public Func<string, IpAddress, IEnumerable<PolicyPeer>?>? MembersAt { get; init; }

    /// <summary>Evaluates new connections as a node does, with the names that its pods have resolved.</summary>
    public static PolicyEvaluator Of(NodeState node) => new(node.Policies)
    {
        Cluster = InClusterAddresses.AsRecorded(node),
        NamesOf = connection => InstalledFeatures.Of<IResolvedNames>().SelectMany(feature => feature.NamesOf(node, connection)),
    };

    /// <returns>The verdict at the pod's end of the connection; <see cref="PolicyOutcome.NotSelected"/> if no policy selects the pod.</returns>
    public PolicyVerdict Evaluate(PodPolicies pod, PolicyDirection direction, ConnectionTuple connection)
    {
        var (outcome, rule) = Decide(pod, direction, connection);
        var verdict = new PolicyVerdict(pod, direction, connection, outcome, rule, []);
        return outcome != PolicyOutcome.NoRule ? verdict : verdict with
        {
            NearMisses = FindNearMisses(RulesOf(pod, direction), connection),
            IsolatingPolicies = (direction == PolicyDirection.Ingress ? pod.IngressPolicies : pod.EgressPolicies) ?? [],
        };
    }

    /// <summary>The outcome alone, with the rule that decides; null: none does.</summary>
    public (PolicyOutcome Outcome, PolicyRule? Rule) Decide(PodPolicies pod, PolicyDirection direction, ConnectionTuple connection)
    {
        if (pod.AwaitsPolicies)
            return (PolicyOutcome.Closed, null);
        var rules = RulesOf(pod, direction);
        if (FirstMatch(rules, PolicyTier.Admin, connection) is { Action: not PolicyAction.Pass } admin)
            return (OutcomeOf(admin), admin);
        if (FirstMatch(rules, PolicyTier.NetworkPolicy, connection) is { } rule)
            return (OutcomeOf(rule), rule);
        if (direction == PolicyDirection.Ingress ? pod.IsIngressIsolated : pod.IsEgressIsolated)
            return (PolicyOutcome.NoRule, null);
        return FirstMatch(rules, PolicyTier.Baseline, connection) is { Action: not PolicyAction.Pass } last
            ? (OutcomeOf(last), last)
            : (PolicyOutcome.NotSelected, null);
    }

    /// <summary>Whether a rule before the given one accepts an egress connection, or would if its target had the rule's domain name.</summary>
    /// <param name="denying">Null if no rule denies it.</param>
    public bool MayAcceptBefore(PolicyRule? denying, PodPolicies pod, ConnectionTuple connection) => RulesOf(pod, PolicyDirection.Egress).Any(r =>
        r.Rule.Action == PolicyAction.Accept && (denying is null || r.Rule.Tier < denying.Tier || r.Rule.Tier == denying.Tier && r.Rule.Order < denying.Order)
        && MatchesPort(r.Rule, r.Applied, connection) && (r.Rule.Domain is not null || MatchesPeer(r.Rule, connection, anyPort: false)));

    private static PolicyOutcome OutcomeOf(PolicyRule rule) => rule.Action == PolicyAction.Deny ? PolicyOutcome.Denied : PolicyOutcome.Accepted;

    private ImmutableArray<(PolicyRule Rule, AppliedRule Applied)> RulesOf(PodPolicies pod, PolicyDirection direction) =>
    [
        .. from applied in pod.Rules
           let rule = state.Rules.GetValueOrDefault(applied.Rule)
           where rule is not null && rule.Direction == direction
           orderby SortKeyOf(rule, applied)
           select (rule, applied),
    ];

    /// <summary>The order in which the flows evaluate the rules of a tier: the first match decides, and counts the packet.</summary>
    /// <remarks>Among rules of equal order, the rank mirrors the flows' priorities, which depend on the kind of rule.</remarks>
    private static (int Order, int Rank, uint Id) SortKeyOf(PolicyRule rule, AppliedRule applied) => rule switch
    {
        { Tier: not PolicyTier.NetworkPolicy } => (rule.Order, rule.MatchesAll || rule.HasNamedPorts ? 1 : 0, rule.Id),
        { Action: PolicyAction.Deny } => (rule.Order, 0, rule.Id),
        { Domain: not null } => (0, 2, rule.Id),
        { MatchesAll: false } => (0, 3, rule.Id),
        _ => (0, applied.Port is null ? 1 : 0, rule.Id),
    };

    private PolicyRule? FirstMatch(ImmutableArray<(PolicyRule Rule, AppliedRule Applied)> rules, PolicyTier tier, ConnectionTuple connection) =>
        rules.FirstOrDefault(r => r.Rule.Tier == tier && Matches(r.Rule, r.Applied, connection)).Rule;

    private bool Matches(PolicyRule rule, AppliedRule applied, ConnectionTuple connection) =>
        MatchesPort(rule, applied, connection) && MatchesPeer(rule, connection, anyPort: false);

    private static bool MatchesPort(PolicyRule rule, AppliedRule applied, ConnectionTuple connection) =>
        applied.Port?.Contains(connection.Protocol, connection.Port) != false && rule switch
        {
            // An egress rule's named ports are stored with its peers.
            { HasNamedPorts: true, Direction: PolicyDirection.Ingress } => applied.Port is not null,
            { Ports: { } ports } => ports.Any(p => p.Contains(connection)),
            _ => true,
        };

    private bool MatchesPeer(PolicyRule rule, ConnectionTuple connection, bool anyPort)
    {
        if (rule.Domain is { } pattern)
            return !Cluster.Contains(connection.Target) && NamesOf?.Invoke(connection).Any(name => DomainPattern.Matches(pattern, name)) == true;
        if (rule.Peers is not { } names)
            return true;
        var other = rule.Direction == PolicyDirection.Ingress ? connection.Source : connection.Target;
        return names.Any(name => MembersAt?.Invoke(name, other) is { } members
            ? members.Any(member => anyPort || member.Port?.Contains(connection.Protocol, connection.Port) != false)
            : GetSet(name).Contains(other, anyPort ? null : connection) && !(OutsideSets.IsOutside(name) && GetSet(OutsideSets.Nodes).Contains(other, null)));
    }

    private PeerIndex GetSet(string name)
    {
        if (!_sets.TryGetValue(name, out var index))
            _sets[name] = index = new PeerIndex(state.Sets.GetValueOrDefault(name, []));
        return index;
    }

    /// <summary>The rules that would allow the connection if one thing were different: first the port, then the peer.</summary>
    private ImmutableArray<NearMiss> FindNearMisses(ImmutableArray<(PolicyRule Rule, AppliedRule Applied)> rules, ConnectionTuple connection) =>
    [
        .. (from r in rules
            where r.Rule is { Tier: PolicyTier.NetworkPolicy, Action: PolicyAction.Accept } && (r.Rule.Peers is not [] || r.Rule.Domain is not null)
            let hasPeer = MatchesPeer(r.Rule, connection, anyPort: true)
            where hasPeer || (r.Rule.Domain is null && MatchesPort(r.Rule, r.Applied, connection)
                && !(r.Rule.HasNamedPorts && r.Rule.Direction == PolicyDirection.Egress))
            orderby hasPeer descending
            select new NearMiss(r.Rule, hasPeer, PolicyFormatter.Peers(r.Rule.Peers, r.Rule.Domain), DescribePorts(r.Rule, r.Applied)))
            .DistinctBy(r => (r.Rule.Policy, r.Rule.Part, r.IsPortMismatch)).Take(MaxNearMisses),
    ];

    private static string DescribePorts(PolicyRule rule, AppliedRule applied) =>
        PolicyFormatter.Ports(rule.Ports, rule.HasNamedPorts, applied.Port is { } port ? [port] : []);

    /// <summary>A set with constant-time lookup of single addresses, regardless of the number of pods.</summary>
    private sealed class PeerIndex
    {
        private readonly ILookup<IpAddress, PortRange?> _single;
        private readonly ImmutableArray<(PolicyPeer Member, ImmutableArray<Cidr> Except)> _blocks;

        public PeerIndex(ImmutableSortedSet<PolicyPeer> set)
        {
            _single = set.Where(p => !p.IsException && IsSingle(p)).ToLookup(p => p.Block.Network, p => p.Port);
            _blocks = [.. set.MembersWithExceptions().Where(p => !IsSingle(p.Member))];
        }

        /// <param name="connection">The connection whose port must match if the set has ports; null to ignore ports.</param>
        public bool Contains(IpAddress address, ConnectionTuple? connection) =>
            _single[address].Any(port => ContainsPort(port, connection)) || _blocks.Any(p =>
                p.Member.Block.Contains(address) && ContainsPort(p.Member.Port, connection) && !p.Except.Any(except => except.Contains(address)));

        private static bool ContainsPort(PortRange? port, ConnectionTuple? connection) =>
            port is null || connection is not { } c || port.Value.Contains(c.Protocol, c.Port);

        private static bool IsSingle(PolicyPeer peer) => peer.Block.PrefixLength == peer.Block.Network.Width;
    }
}
