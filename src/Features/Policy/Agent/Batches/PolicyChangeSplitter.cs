using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>Splits a large policy change into several events, so that none blocks the journal and its readers for long. Pure.</summary>
/// <remarks>
/// Address sets come before the rules that use them, rules come before the pods that they apply to, and unused items are removed last. As a result, no
/// intermediate state allows traffic that both the old and the new state forbid.
/// </remarks>
internal static class PolicyChangeSplitter
{
    /// <summary>The approximate maximum size of an event's JSON.</summary>
    public const int MaxBytes = 64 * 1024;

    private const int MaxPeersPerPart = 256;

    /// <returns>An ordered sequence of changes with the same combined effect; empty for an empty change.</returns>
    public static IEnumerable<PoliciesChanged> Split(PoliciesChanged change, int maxBytes = MaxBytes)
    {
        if (change.IsEmpty)
            yield break;
        var part = Empty(change.Reason) with { DeletedPods = change.DeletedPods };
        var size = 0;
        foreach (var (bytes, add) in Pieces(change))
        {
            if (size > 0 && size + bytes > maxBytes)
            {
                yield return part;
                (part, size) = (Empty(change.Reason), 0);
            }
            part = add(part);
            size += bytes;
        }
        // The policies count as synced only after the last part.
        yield return part with { HasSynced = change.HasSynced, ClusterHasPolicies = change.ClusterHasPolicies };
    }

    private static PoliciesChanged Empty(string reason) => new(reason, [], [], [], [], [], []);

    private static IEnumerable<(int Bytes, Func<PoliciesChanged, PoliciesChanged> Add)> Pieces(PoliciesChanged change)
    {
        foreach (var set in change.Sets)
        {
            // A new set without members still needs an entry, which creates it.
            if (set.Added.IsEmpty && set.Removed.IsEmpty)
                yield return (set.Set.Length + 40, part => part with { Sets = part.Sets.Add(set) });
            var removed = set.Removed.Chunk(MaxPeersPerPart).Select(peers => Piece(peers, part => WithPeers(part, set.Set, [], [.. peers])));
            var added = set.Added.Chunk(MaxPeersPerPart).Select(peers => Piece(peers, part => WithPeers(part, set.Set, [.. peers], [])));
            // The restricting half comes first. But a block with its exceptions, which sort before it, has the same addresses as the CIDRs that it replaces.
            foreach (var piece in set.Added is [{ IsException: true }, ..] ? added.Concat(removed) : removed.Concat(added))
                yield return piece;

            (int, Func<PoliciesChanged, PoliciesChanged>) Piece(PolicyPeer[] peers, Func<PoliciesChanged, PoliciesChanged> add) =>
                (set.Set.Length + 30 * peers.Length, add);
        }
        foreach (var rule in change.Rules)
        {
            var bytes = 250 + (rule.Peers ?? []).Sum(p => p.Length + 3) + 15 * (rule.Ports ?? []).Length;
            yield return (bytes, part => part with { Rules = part.Rules.Add(rule) });
        }
        foreach (var pod in change.Pods)
        {
            var policies = (pod.IngressPolicies ?? []).Length + (pod.EgressPolicies ?? []).Length;
            yield return (150 + 15 * pod.Rules.Length + 70 * policies, part => part with { Pods = part.Pods.Add(pod) });
        }
        foreach (var pod in change.RemovedPods)
            yield return (pod.Length + 3, part => part with { RemovedPods = part.RemovedPods.Add(pod) });
        foreach (var rule in change.RemovedRules)
            yield return (8, part => part with { RemovedRules = part.RemovedRules.Add(rule) });
        foreach (var set in change.RemovedSets)
            yield return (set.Length + 3, part => part with { RemovedSets = part.RemovedSets.Add(set) });
    }

    private static PoliciesChanged WithPeers(PoliciesChanged part, string set, ImmutableArray<PolicyPeer> added, ImmutableArray<PolicyPeer> removed) =>
        part.Sets is [.., { } last] && last.Set == set
            ? part with { Sets = part.Sets.SetItem(part.Sets.Length - 1, new PeerSetChanged(set, last.Added.AddRange(added), last.Removed.AddRange(removed))) }
            : part with { Sets = part.Sets.Add(new PeerSetChanged(set, added, removed)) };
}
