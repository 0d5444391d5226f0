using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Determines which address sets overlap. The cost of a changed set is proportional to its new members.</summary>
/// <remarks>The members' ports are ignored, so two disjoint sets may be reported as overlapping.</remarks>
internal sealed class SetOverlaps
{
    private readonly Dictionary<(string, string), Overlap> _known = [];
    private PolicyState _now = PolicyState.Empty;
    private PolicyState _before = PolicyState.Empty;

    /// <summary>Uses this state for subsequent queries.</summary>
    public void Follow(PolicyState state)
    {
        (_before, _now) = (_now, state);
        foreach (var gone in _known.Keys.Where(pair => !state.Sets.ContainsKey(pair.Item1) || !state.Sets.ContainsKey(pair.Item2)).ToArray())
            _known.Remove(gone);
    }

    public bool Meet(string one, string other)
    {
        var (a, b) = (_now.Sets.GetValueOrDefault(one, []), _now.Sets.GetValueOrDefault(other, []));
        if (one == other || a.IsEmpty || b.IsEmpty)
            return !a.IsEmpty && !b.IsEmpty;
        var known = _known.GetValueOrDefault((one, other));
        if (known is null || !ReferenceEquals(known.One, a) || !ReferenceEquals(known.Other, b))
            _known[(one, other)] = known = new Overlap(a, b, Find(known, one, a, other, b));
        return known.At is not null;
    }

    private (PolicyPeer, PolicyPeer)? Find(
        Overlap? known, string one, ImmutableSortedSet<PolicyPeer> a, string other, ImmutableSortedSet<PolicyPeer> b)
    {
        if (known?.At is var (x, y) && a.Contains(x) && b.Contains(y))
            return (x, y);
        if (known is not { At: null } || !ReferenceEquals(known.One, _before.Sets.GetValueOrDefault(one))
            || !ReferenceEquals(known.Other, _before.Sets.GetValueOrDefault(other)))
            return Find(a, b);
        foreach (var added in SetDifference.Between(_before, _now, one).Added)
        {
            if (Find(added.Block, b) is { } found)
                return (added, found);
        }
        foreach (var added in SetDifference.Between(_before, _now, other).Added)
        {
            if (Find(added.Block, a) is { } found)
                return (found, added);
        }
        return null;
    }

    /// <summary>Walks both sets in parallel. They are sorted by the first address of each CIDR.</summary>
    private static (PolicyPeer, PolicyPeer)? Find(ImmutableSortedSet<PolicyPeer> a, ImmutableSortedSet<PolicyPeer> b)
    {
        using var one = a.GetEnumerator();
        using var other = b.GetEnumerator();
        var isMore = one.MoveNext() && other.MoveNext();
        while (isMore)
        {
            if (one.Current.Block.Overlaps(other.Current.Block))
                return (one.Current, other.Current);
            isMore = one.Current.Block.Last < other.Current.Block.Last ? one.MoveNext() : other.MoveNext();
        }
        return null;
    }

    /// <summary>A member that overlaps a CIDR; null if there is none.</summary>
    private static PolicyPeer? Find(Cidr block, ImmutableSortedSet<PolicyPeer> set)
    {
        for (var length = 0; length <= block.PrefixLength; length++)
        {
            var at = set.IndexOf(new PolicyPeer(new Cidr(block.Network, length)));
            at = at < 0 ? ~at : at;
            // If any member lies within the requested CIDR, it is the first one at or after its position.
            if (at < set.Count && set[at].Block.Overlaps(block))
                return set[at];
        }
        return null;
    }

    /// <param name="At">An overlapping pair with one member from each set; null if there is none.</param>
    private sealed record Overlap(ImmutableSortedSet<PolicyPeer> One, ImmutableSortedSet<PolicyPeer> Other, (PolicyPeer, PolicyPeer)? At);
}
