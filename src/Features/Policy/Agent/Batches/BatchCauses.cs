using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>A changed object: a policy, a pod of this node, a namespace, or else one that may affect any rule, such as a node.</summary>
/// <param name="Reason">The change as a sentence: "NetworkPolicy default/db changed".</param>
internal readonly record struct ChangedObject(string Reason, PolicyRef? Policy = null, string? Namespace = null, string? Pod = null);

/// <summary>Collects the objects that changed in one batch, and finds the one behind each changed rule, pod and peer.</summary>
internal sealed class BatchCauses
{
    /// <summary>A batch only ends when the journal takes it. Past this many changes, further objects are not named.</summary>
    private const int MaxChanges = 100_000;

    private const string InitialMembersReason = "initial sync of the policies' peers";

    private readonly Dictionary<PolicyRef, string> _policies = [];
    private readonly Dictionary<(string Namespace, string? Pod), string> _scopes = [];
    private readonly Dictionary<string, MemberHistory> _sets = new(StringComparer.Ordinal);
    private readonly List<string> _others = [];

    /// <summary>All reasons, each with the policy that it names, if any.</summary>
    private readonly Dictionary<string, PolicyRef?> _reasons = new(StringComparer.Ordinal);
    private int _changes;

    /// <summary>If set, it is the reason of everything in the batch.</summary>
    public string? CommonReason { get; set; }

    /// <summary>Whether the batch has the changes of several objects.</summary>
    public bool IsMerged => _reasons.Count > 1;

    public void Add(ChangedObject changed)
    {
        if (++_changes > MaxChanges)
            return;
        var isNew = _reasons.TryAdd(changed.Reason, changed.Policy);
        if (changed.Policy is { } policy)
            _policies[policy] = changed.Reason;
        else if (changed.Namespace is { } ns)
            _scopes[(ns, changed.Pod)] = changed.Reason;
        else if (isNew)
            _others.Add(changed.Reason);
    }

    public void Add(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members, string? reason)
    {
        if (++_changes > MaxChanges)
            return;
        if (reason is not null)
            _reasons.TryAdd(reason, null);
        if (!_sets.TryGetValue(selector.ToString(), out var history))
            _sets[selector.ToString()] = history = new MemberHistory();
        history.Add(members, reason);
    }

    /// <summary>Splits a change into events, each with its reason. An event with several causes lists what each of them changed.</summary>
    /// <param name="before">The state that the change applies to.</param>
    public IEnumerable<PoliciesChanged> ToEvents(PoliciesChanged change, PolicyState before)
    {
        if (CommonReason is not null || !IsMerged)
            return PolicyChangeSplitter.Split(change with { Reason = CommonReason ?? _reasons.Keys.FirstOrDefault() ?? InitialMembersReason });
        var attribution = new Attribution(this, change, before);
        return PolicyChangeSplitter.Split(change).Select(part => part.WithCauses(attribution.CausesOf(part)));
    }

    /// <summary>The reasons of the items of one change.</summary>
    private sealed class Attribution
    {
        private readonly BatchCauses _batch;
        private readonly PolicyState _before;
        private readonly Dictionary<uint, PolicyRule> _changedRules;
        private readonly Dictionary<string, List<string>> _byPod = new(StringComparer.Ordinal);
        private readonly Dictionary<uint, List<string>> _byRule = [];

        /// <summary>For the sets that were added or removed with the rules that name them.</summary>
        private readonly Dictionary<string, List<string>> _bySet = new(StringComparer.Ordinal);

        public Attribution(BatchCauses batch, PoliciesChanged change, PolicyState before)
        {
            (_batch, _before, _changedRules) = (batch, before, change.Rules.ToDictionary(rule => rule.Id));
            var rules = change.Rules.Concat(change.RemovedRules.Select(id => before.Rules[id])).ToList();
            foreach (var rule in rules)
                _byRule[rule.Id] = batch._policies.GetValueOrDefault(rule.Policy) is { } reason ? [reason] : [];
            foreach (var pod in change.Pods)
                AddPod(pod.Key, before.Pods.GetValueOrDefault(pod.Key), pod);
            foreach (var key in change.RemovedPods)
                AddPod(key, before.Pods[key], null);
            foreach (var rule in rules.Concat(change.Rules.Select(rule => before.Rules.GetValueOrDefault(rule.Id)).OfType<PolicyRule>()))
            {
                foreach (var set in rule.UsedSets)
                    _bySet.TryAdd(set, _byRule[rule.Id]);
            }
        }

        public ImmutableArray<PolicyChangeCause> CausesOf(PoliciesChanged part)
        {
            var causes = new OrderedDictionary<string, Items>(StringComparer.Ordinal);
            foreach (var id in part.Rules.Select(rule => rule.Id).Concat(part.RemovedRules))
                Add(_byRule[id], items => items.Rules.Add(id));
            foreach (var key in part.Pods.Select(pod => pod.Key).Concat(part.RemovedPods))
                Add(_byPod[key], items => items.Pods.Add(key));
            foreach (var set in part.RemovedSets.Concat(part.Sets.Select(set => set.Set).Where(set => !_before.Sets.ContainsKey(set))))
                Add(_bySet.GetValueOrDefault(set, []), items => items.Sets.Add(new PeerSetChanged(set, [], [])));
            foreach (var set in part.Sets.Where(set => _before.Sets.ContainsKey(set.Set)))
            {
                foreach (var (reason, added, removed) in (_batch._sets.GetValueOrDefault(set.Set) ?? new MemberHistory()).Attribute(set.Added, set.Removed))
                    Add(reason is null ? [] : [reason], items => items.Sets.Add(new PeerSetChanged(set.Set, added, removed)));
            }
            if (causes.Count == 0)
                return [new PolicyChangeCause(_batch._policies.Values.FirstOrDefault() ?? _batch._reasons.Keys.First(), [], [], [])];
            return
            [
                .. causes.Select(cause => new PolicyChangeCause(cause.Key, [.. cause.Value.Rules], [.. cause.Value.Pods], [.. cause.Value.Sets])
                {
                    Policy = _batch._reasons.GetValueOrDefault(cause.Key),
                }),
            ];

            void Add(List<string> reasons, Action<Items> add)
            {
                foreach (var reason in reasons.Count > 0 ? reasons : [_batch._others.Count > 0 ? BatchReason.Of(_batch._others) : InitialMembersReason])
                    add(causes.TryGetValue(reason, out var items) ? items : causes[reason] = new Items());
            }
        }

        /// <summary>A pod's policies change with its labels, its namespace, and the policies that it has gained or lost.</summary>
        private void AddPod(string key, PodPolicies? before, PodPolicies? after)
        {
            var pod = (after ?? before)!;
            List<string> ownReasons =
                [.. new[] { pod.Name, null }.Select(name => _batch._scopes.GetValueOrDefault((pod.Namespace, name))).OfType<string>()];
            var rules = (before?.Rules ?? []).ToHashSet();
            rules.SymmetricExceptWith(after?.Rules ?? []);
            var policies = Difference(before?.IngressPolicies, after?.IngressPolicies).Concat(Difference(before?.EgressPolicies, after?.EgressPolicies))
                .Concat(rules.Select(applied => (_changedRules.GetValueOrDefault(applied.Rule) ?? _before.Rules[applied.Rule]).Policy));
            _byPod[key] = [.. ownReasons, .. policies.Distinct().Select(_batch._policies.GetValueOrDefault).OfType<string>()];
            // A rule is only journalled while it applies to a pod. If its policy is unchanged, it came or went with that pod.
            foreach (var applied in rules)
            {
                if (_byRule.GetValueOrDefault(applied.Rule) is [] unexplained)
                    unexplained.AddRange(ownReasons);
            }
        }

        private static HashSet<PolicyRef> Difference(ImmutableArray<PolicyRef>? before, ImmutableArray<PolicyRef>? after)
        {
            var policies = (before ?? []).ToHashSet();
            policies.SymmetricExceptWith(after ?? []);
            return policies;
        }

        private sealed class Items
        {
            public List<uint> Rules { get; } = [];

            public List<string> Pods { get; } = [];

            public List<PeerSetChanged> Sets { get; } = [];
        }
    }
}
