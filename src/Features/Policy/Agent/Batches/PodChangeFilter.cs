using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Selects the part of a batch that concerns the pods that are being attached, so that they need not wait for the rest. Pure.</summary>
/// <param name="change">The whole batch.</param>
/// <param name="state">The state that it applies to.</param>
internal sealed class PodChangeFilter(PoliciesChanged change, PolicyState state)
{
    private readonly Dictionary<uint, PolicyRule> _changedRules = change.Rules.ToDictionary(rule => rule.Id);

    /// <summary>Whether the pod's policies can be journalled ahead of the batch.</summary>
    /// <remarks>A rule that changes in place applies to other pods too, and they must get it together with their new policies.</remarks>
    public bool CanGoFirst(PodRef pod) =>
        state.HasSynced && !RulesOf(pod).Any(rule => _changedRules.ContainsKey(rule.Id) && state.Rules.ContainsKey(rule.Id));

    /// <summary>A test for the sets that the pod's policies depend on.</summary>
    public Func<string, bool> UsesSet(PodRef pod) => RulesOf(pod).SelectMany(rule => rule.UsedSets).ToHashSet(StringComparer.Ordinal).Contains;

    /// <summary>The pods' policies with their rules and sets, and the changes of other sets for some addresses.</summary>
    public PoliciesChanged Select(IReadOnlyCollection<PodRef> pods, IReadOnlySet<IpAddress> addresses)
    {
        var rules = pods.SelectMany(RulesOf).Select(rule => rule.Id).ToHashSet();
        var usedSets = pods.Select(UsesSet).ToList();
        var sets = change.Sets.Select(set => usedSets.Exists(uses => uses(set.Set)) ? set : OnlyAddresses(set)).OfType<PeerSetChanged>();
        return new PoliciesChanged(change.Reason, change.Rules.RemoveAll(rule => !rules.Contains(rule.Id)), [], [.. sets], [],
            change.Pods.RemoveAll(entry => !IsSelected(entry)), change.RemovedPods.RemoveAll(key => !IsSelected(state.Pods[key])))
        {
            ClusterHasPolicies = change.ClusterHasPolicies == true ? true : null,
            DeletedPods = change.DeletedPods,
        };

        bool IsSelected(PodPolicies entry) => pods.Any(pod => IsOf(entry, pod));

        PeerSetChanged? OnlyAddresses(PeerSetChanged set) =>
            state.Sets.ContainsKey(set.Set) && (Keep(set.Added), Keep(set.Removed)) is var (added, removed) && added.Length + removed.Length > 0
                ? new PeerSetChanged(set.Set, added, removed)
                : null;

        ImmutableArray<PolicyPeer> Keep(ImmutableArray<PolicyPeer> peers) =>
            peers.RemoveAll(peer => peer.Block.PrefixLength != peer.Block.Network.Width || !addresses.Contains(peer.Block.Network));
    }

    private static bool IsOf(PodPolicies entry, PodRef pod) => entry.Name == pod.Name && entry.Namespace == pod.Namespace;

    /// <summary>The pod's policies on each network, after the batch.</summary>
    private IEnumerable<PodPolicies> EntriesOf(PodRef pod) => change.Pods.Concat(state.Pods.Values).Where(entry => IsOf(entry, pod))
        .DistinctBy(entry => entry.Network).Where(entry => !change.RemovedPods.Contains(entry.Key));

    private IEnumerable<PolicyRule> RulesOf(PodRef pod) =>
        EntriesOf(pod).SelectMany(entry => entry.Rules).Select(applied => _changedRules.GetValueOrDefault(applied.Rule) ?? state.Rules[applied.Rule]);
}
