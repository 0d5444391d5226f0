namespace Fabric.Policy.Agent;

/// <summary>
/// Puts NetworkPolicy rules that may allow the same packet into different lookup rounds, ordered by rule id, because Open vSwitch does not define which of two
/// overlapping conjunctions matches. A packet that matches no rule in one round is resubmitted to the same table with the next round's number.
/// </summary>
/// <remarks>The result depends only on the state. Not thread-safe.</remarks>
internal sealed class RuleRounds
{
    /// <summary>Marks a rule that needs no round, because an earlier rule allows everything that it allows.</summary>
    public const int None = -1;

    private readonly SetOverlaps _sets = new();
    private PolicyState _state = PolicyState.Empty;
    private Dictionary<uint, int> _rounds = [];
    private HashSet<uint> _shadowed = [];

    /// <summary>Pairs of rules that apply to the same pod, direction and port, sorted by the second rule's id and then the first rule's.</summary>
    private (PolicyRule First, PolicyRule Second)[] _pairs = [];

    public static bool NeedsRound(PolicyRule rule) => rule is { Tier: PolicyTier.NetworkPolicy, Action: PolicyAction.Accept, MatchesAll: false, Domain: null };

    /// <returns>The rounds of the rules that are not in the first round (0). The same instance is returned while they are unchanged.</returns>
    public IReadOnlyDictionary<uint, int> Assign(PolicyState state)
    {
        var isSameRules = ReferenceEquals(state.Rules, _state.Rules) && ReferenceEquals(state.Pods, _state.Pods);
        if (isSameRules && ReferenceEquals(state.Sets, _state.Sets))
            return _rounds;
        if (!isSameRules)
            FindRulePairs(state);
        _state = state;
        _sets.Update(state);
        var rounds = _shadowed.ToDictionary(id => id, _ => None);
        foreach (var (first, second) in _pairs)
        {
            var next = rounds.GetValueOrDefault(first.Id) + 1;
            if (next > rounds.GetValueOrDefault(second.Id) && HaveCommonPeer(first, second))
                rounds[second.Id] = next;
        }
        return rounds.Count == _rounds.Count && rounds.All(r => _rounds.TryGetValue(r.Key, out var round) && round == r.Value) ? _rounds : _rounds = rounds;
    }

    private void FindRulePairs(PolicyState state)
    {
        var podsOf = state.Pods.Values.SelectMany(pod => pod.Rules.Select(r => (r.Rule, Pod: pod.Key))).ToLookup(r => r.Rule, r => r.Pod);
        var pairs = new HashSet<(uint First, uint Second)>();
        // Most pods have the same rules as others.
        foreach (var pod in state.Pods.Values.DistinctBy(p => string.Join(' ', p.Rules.Select(r => r.Rule).Distinct().Order())))
        {
            PolicyRule[] rules =
            [
                .. pod.Rules.Select(r => r.Rule).Distinct().Order().Select(id => state.Rules.GetValueOrDefault(id))
                    .OfType<PolicyRule>().Where(NeedsRound),
            ];
            foreach (var sameDirection in rules.GroupBy(r => r.Direction))
                pairs.UnionWith(PairsWithCommonPort([.. sameDirection]));
        }
        _shadowed =
        [
            .. pairs.Where(p => Covers(state.Rules[p.First], state.Rules[p.Second]) && !podsOf[p.Second].Except(podsOf[p.First]).Any())
                .Select(p => p.Second),
        ];
        _pairs =
        [
            .. pairs.Where(p => !_shadowed.Contains(p.First) && !_shadowed.Contains(p.Second)).OrderBy(p => p.Second).ThenBy(p => p.First)
                .Select(p => (state.Rules[p.First], state.Rules[p.Second])),
        ];
    }

    /// <summary>Whether the first rule names all peers and ports of the second one.</summary>
    private static bool Covers(PolicyRule first, PolicyRule second) => !first.HasNamedPorts
        && (first.Peers is not { } peers || second.Peers is { } others && others.All(peers.Contains))
        && (first.Ports is not { } ports || second.Ports is { } otherPorts
            && otherPorts.All(port => ports.Any(p => p.Protocol == port.Protocol && p.First <= port.First && port.Last <= p.Last)));

    /// <summary>Sweeps over the sorted port ranges, so rules with ports of their own are never compared. A pair may be returned several times.</summary>
    private static IEnumerable<(uint First, uint Second)> PairsWithCommonPort(PolicyRule[] rules)
    {
        foreach (var anyPort in rules.Where(rule => rule.Ports is null))
        {
            foreach (var other in rules.Where(other => other.Id != anyPort.Id))
                yield return Pair(anyPort.Id, other.Id);
        }
        var ranges = rules.SelectMany(rule => (rule.Ports ?? []).Select(range => (range.Protocol, range.First, range.Last, Rule: rule.Id))).Order().ToArray();
        for (var i = 0; i < ranges.Length; i++)
        {
            for (var later = i + 1; later < ranges.Length && ranges[later].Protocol == ranges[i].Protocol && ranges[later].First <= ranges[i].Last; later++)
            {
                if (ranges[later].Rule != ranges[i].Rule)
                    yield return Pair(ranges[i].Rule, ranges[later].Rule);
            }
        }

        static (uint, uint) Pair(uint one, uint other) => (Math.Min(one, other), Math.Max(one, other));
    }

    private bool HaveCommonPeer(PolicyRule first, PolicyRule second) => first.Peers is { } peers
        ? peers.Any(one => second.Peers is { } others ? others.Any(other => _sets.Overlaps(one, other)) : _sets.Overlaps(one, one))
        : second.Peers is not { } all || all.Any(other => _sets.Overlaps(other, other));
}
