using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>Computes the members that were added to and removed from a peer set.</summary>
internal static class SetDifference
{
    public static (ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed) Between(PolicyState before, PolicyState after, string set)
    {
        var (old, now) = (before.Sets.GetValueOrDefault(set, []), after.Sets.GetValueOrDefault(set, []));
        if (ReferenceEquals(old, now))
            return ([], []);
        return after.RecentChanges?.ChangedSince(before.Sets, set) is { } touched
            ? ([.. touched.Where(p => now.Contains(p) && !old.Contains(p))], [.. touched.Where(p => old.Contains(p) && !now.Contains(p))])
            : Between(old, now);
    }

    /// <summary>Compares all members.</summary>
    private static (ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed) Between(
        ImmutableSortedSet<PolicyPeer> before, ImmutableSortedSet<PolicyPeer> after)
    {
        var (added, removed) = (ImmutableArray.CreateBuilder<PolicyPeer>(), ImmutableArray.CreateBuilder<PolicyPeer>());
        using var old = before.GetEnumerator();
        using var now = after.GetEnumerator();
        var (hasOld, hasNow) = (old.MoveNext(), now.MoveNext());
        while (hasOld || hasNow)
        {
            var order = !hasOld ? 1 : !hasNow ? -1 : old.Current.CompareTo(now.Current);
            if (order < 0)
                removed.Add(old.Current);
            if (order > 0)
                added.Add(now.Current);
            if (order <= 0)
                hasOld = old.MoveNext();
            if (order >= 0)
                hasNow = now.MoveNext();
        }
        return (added.ToImmutable(), removed.ToImmutable());
    }
}
