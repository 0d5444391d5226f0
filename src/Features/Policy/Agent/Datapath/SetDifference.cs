using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>Computes the members that were added to and removed from a peer set.</summary>
internal static class SetDifference
{
    /// <summary>A superset of the sets that differ.</summary>
    public static HashSet<string> ChangedSets(PolicyState before, PolicyState after) => ReferenceEquals(before.Sets, after.Sets) ? []
        : after.RecentChanges?.SetsChangedSince(before.Sets) ?? [.. before.Sets.Keys, .. after.Sets.Keys];

    public static (ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed) Between(PolicyState before, PolicyState after, string set)
    {
        var (old, now) = (before.Sets.GetValueOrDefault(set, []), after.Sets.GetValueOrDefault(set, []));
        if (ReferenceEquals(old, now))
            return ([], []);
        if (after.RecentChanges?.ChangedSince(before.Sets, set) is { } touched)
            return ([.. touched.Where(p => now.Contains(p) && !old.Contains(p))], [.. touched.Where(p => old.Contains(p) && !now.Contains(p))]);
        var change = PeerSetChanged.Between(set, old, now);
        return (change.Added, change.Removed);
    }
}
