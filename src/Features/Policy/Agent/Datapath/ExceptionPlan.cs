using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>Plans the flows for the address sets that have exceptions; see <see cref="ExceptionMarks"/>. Not thread-safe.</summary>
/// <remarks>
/// The rules of one namespace and direction are a scope, and so are the cluster-wide rules of a direction. Each scope has its own lookup, so that one
/// namespace can't use up the bits of another. Its number is the lowest id of its rules with such a set.
/// </remarks>
internal sealed class ExceptionPlan(SharedFlows flows, bool isUserspace)
{
    private static readonly Subfield s_namespaceMarks = PolicyLayout.ExceptionMarks.Field[0, SetExceptions.MaxNestedBlocks - 1];
    private static readonly Subfield s_clusterMarks = PolicyLayout.ExceptionMarks.Field[SetExceptions.MaxNestedBlocks, PolicyLayout.ExceptionMarks.Bits - 1];

    private Dictionary<(PolicyDirection Direction, string? Namespace), Scope> _scopes = [];
    private Dictionary<uint, uint> _scopeOfRule = [];

    /// <returns>The rules whose scope has changed, and whose pods therefore need other flows.</returns>
    public IEnumerable<uint> Update(IEnumerable<(PolicyRule Rule, RulePosition Position)> rules, PolicyState state)
    {
        var sets = state.Sets.Where(set => set.Value.HasExceptions()).ToDictionary(StringComparer.Ordinal);
        var withExceptions = sets.Count == 0 ? [] : rules.Where(r => (r.Rule.Peers ?? []).Any(sets.ContainsKey));
        var (oldScopes, oldScopeOfRule) = (_scopes, _scopeOfRule);
        _scopes = withExceptions.OrderBy(r => r.Rule.Id).GroupBy(r => (r.Rule.Direction, r.Rule.Policy.Namespace))
            .ToDictionary(scope => scope.Key, scope => Plan(oldScopes.GetValueOrDefault(scope.Key), [.. scope], sets));
        flows.Remove(oldScopes.Where(old => !ReferenceEquals(old.Value, _scopes.GetValueOrDefault(old.Key))).SelectMany(old => old.Value.Parts));
        _scopeOfRule = _scopes.Values.SelectMany(scope => scope.Rules.Select(r => (r.Rule.Id, scope.Rules[0].Rule.Id))).ToDictionary();
        return [.. _scopeOfRule.Except(oldScopeOfRule).Concat(oldScopeOfRule.Except(_scopeOfRule)).Select(rule => rule.Key)];
    }

    /// <summary>The flows that look up the peer of a pod's connection in the scopes of the pod's rules, and then search their table again.</summary>
    public IEnumerable<PolicyFlowPart> ForPod(PodPolicies pod, Vni network, IpAddress address)
    {
        var scopes = pod.Rules.Select(applied => _scopeOfRule.GetValueOrDefault(applied.Rule)).ToHashSet();
        var numbers = _scopes.Select(scope => (scope.Key.Direction, Number: scope.Value.Rules[0].Rule.Id)).Where(scope => scopes.Contains(scope.Number));
        foreach (var direction in numbers.GroupBy(scope => scope.Direction, scope => scope.Number))
        {
            var table = (byte)RulePosition.TableOf(direction.Key, PolicyTier.NetworkPolicy);
            var isDone = direction.Key == PolicyDirection.Egress ? PolicyLayout.HasEgressMarks : PolicyLayout.HasIngressMarks;
            var match = PolicyMatches.SelectedPod(direction.Key, network, address).Reg(isDone, 0);
            var key = new FlowKey(table, PolicyPriority.Rules.MarkExceptions, match);
            yield return new PolicyFlowPart(PolicyOwner.Of(new Cidr(address, address.Width)), key, 0,
            [
                FlowAction.Load(PolicyLayout.ExceptionMarks, 0), .. direction.Order().SelectMany(LookUp),
                FlowAction.Load(isDone, 1), FlowAction.Resubmit(table),
            ]);
        }

        static FlowAction[] LookUp(uint scope) =>
            [FlowAction.Load(PolicyLayout.ExceptionScope, scope), FlowAction.Resubmit((byte)PolicyLayout.ExceptionTable)];
    }

    /// <returns>The old scope if nothing has changed. Otherwise the new one's parts are added.</returns>
    private Scope Plan(Scope? old, ImmutableArray<(PolicyRule Rule, RulePosition Position)> rules, Dictionary<string, ImmutableSortedSet<PolicyPeer>> all)
    {
        var sets = rules.SelectMany(r => r.Rule.Peers!.Value).Distinct().Where(all.ContainsKey).ToDictionary(set => set, set => all[set]);
        var hasSameSets = old?.Sets.Count == sets.Count && sets.All(set => ReferenceEquals(set.Value, old.Sets.GetValueOrDefault(set.Key)));
        if (hasSameSets && old!.Rules.SequenceEqual(rules))
            return old;
        var first = rules[0].Rule;
        var marks = new ExceptionMarks(sets, first.Policy.Namespace is null ? s_clusterMarks : s_namespaceMarks);
        var clauses =
            from entry in rules
            from set in entry.Rule.Peers!.Value.Distinct().Where(sets.ContainsKey)
            from member in marks.PeersOf(set)
            from clause in PolicyFlows.ForPeer(entry.Rule, entry.Position, set, member.Peer, isUserspace, member.Mark)
            select clause;
        var lookup =
            from exception in marks.Lookup()
            let match = PolicyMatches.Peer(first.Direction, exception.Block).Reg(PolicyLayout.ExceptionScope, first.Id)
            let key = new FlowKey((byte)PolicyLayout.ExceptionTable, exception.Priority, match)
            select new PolicyFlowPart(PolicyOwner.Of(exception.Block), key, 0, [exception.Mark]);
        var scope = new Scope(rules, sets, [.. clauses, .. lookup]);
        flows.Add(scope.Parts);
        return scope;
    }

    /// <param name="Rules">Sorted by id.</param>
    private sealed record Scope(
        ImmutableArray<(PolicyRule Rule, RulePosition Position)> Rules, Dictionary<string, ImmutableSortedSet<PolicyPeer>> Sets,
        ImmutableArray<PolicyFlowPart> Parts);
}
