using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Determines which address sets overlap. The cost of a changed set is proportional to its new members.</summary>
/// <remarks>Exceptions and the members' ports are ignored, so two disjoint sets may be reported as overlapping.</remarks>
internal sealed class SetOverlaps
{
    private readonly Dictionary<(string, string), Overlap> _cache = [];
    private PolicyState _current = PolicyState.Empty;
    private PolicyState _previous = PolicyState.Empty;

    /// <summary>Uses this state for subsequent queries.</summary>
    public void Update(PolicyState state)
    {
        (_previous, _current) = (_current, state);
        foreach (var gone in _cache.Keys.Where(pair => !state.Sets.ContainsKey(pair.Item1) || !state.Sets.ContainsKey(pair.Item2)).ToArray())
            _cache.Remove(gone);
    }

    public bool Overlaps(string one, string other)
    {
        var (a, b) = (_current.Sets.GetValueOrDefault(one, []), _current.Sets.GetValueOrDefault(other, []));
        if (one == other || a.IsEmpty || b.IsEmpty)
            return !a.IsEmpty && !b.IsEmpty;
        var cached = _cache.GetValueOrDefault((one, other));
        if (cached is null || !ReferenceEquals(cached.First, a) || !ReferenceEquals(cached.Second, b))
            _cache[(one, other)] = cached = new Overlap(a, b, Find(cached, one, a, other, b));
        return cached.Pair is not null;
    }

    private (PolicyPeer, PolicyPeer)? Find(
        Overlap? cached, string one, ImmutableSortedSet<PolicyPeer> a, string other, ImmutableSortedSet<PolicyPeer> b)
    {
        if (cached?.Pair is var (x, y) && a.Contains(x) && b.Contains(y))
            return (x, y);
        if (cached is not { Pair: null } || !ReferenceEquals(cached.First, _previous.Sets.GetValueOrDefault(one))
            || !ReferenceEquals(cached.Second, _previous.Sets.GetValueOrDefault(other)))
            return Find(a, b);
        foreach (var added in SetDifference.Between(_previous, _current, one).Added.Where(IsMember))
        {
            if (Find(added.Block, b) is { } found)
                return (added, found);
        }
        foreach (var added in SetDifference.Between(_previous, _current, other).Added.Where(IsMember))
        {
            if (Find(added.Block, a) is { } found)
                return (found, added);
        }
        return null;
    }

    private static bool IsMember(PolicyPeer peer) => !peer.IsException;

    /// <summary>Walks both sets in parallel. They are sorted by the first address of each CIDR.</summary>
    private static (PolicyPeer, PolicyPeer)? Find(ImmutableSortedSet<PolicyPeer> a, ImmutableSortedSet<PolicyPeer> b)
    {
        using var one = a.Where(IsMember).GetEnumerator();
        using var other = b.Where(IsMember).GetEnumerator();
        var hasMore = one.MoveNext() && other.MoveNext();
        while (hasMore)
        {
            if (one.Current.Block.Overlaps(other.Current.Block))
                return (one.Current, other.Current);
            hasMore = one.Current.Block.Last < other.Current.Block.Last ? one.MoveNext() : other.MoveNext();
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

    /// <param name="Pair">An overlapping pair with one member from each set; null if there is none.</param>
    private sealed record Overlap(ImmutableSortedSet<PolicyPeer> First, ImmutableSortedSet<PolicyPeer> Second, (PolicyPeer, PolicyPeer)? Pair);
}
