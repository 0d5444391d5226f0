using System.Collections.Immutable;

namespace Fabric.Policy.Agent;

/// <summary>The successive members of a peer set within one batch, each with the object change that led to them.</summary>
/// <remarks>The versions share their structure. They are never compared as a whole, which would cost the set's size for each change.</remarks>
internal sealed class MemberHistory
{
    private readonly List<(ImmutableSortedSet<PolicyPeer> Members, string? Reason)> _versions = [];

    public void Add(ImmutableSortedSet<PolicyPeer> members, string? reason) => _versions.Add((members, reason));

    /// <summary>Groups the batch's net change by reason, in the order of the changes. The reason is null where no version explains a peer.</summary>
    public IEnumerable<(string? Reason, ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed)> Attribute(
        ImmutableArray<PolicyPeer> added, ImmutableArray<PolicyPeer> removed) =>
        from change in added.Select(peer => (Peer: peer, IsAdded: true)).Concat(removed.Select(peer => (Peer: peer, IsAdded: false)))
        let version = FindVersion(change.Peer, change.IsAdded)
        orderby version
        group change by version < _versions.Count ? _versions[version].Reason : null into changes
        select (changes.Key, changes.Where(c => c.IsAdded).Select(c => c.Peer).ToImmutableArray(),
            changes.Where(c => !c.IsAdded).Select(c => c.Peer).ToImmutableArray());

    /// <summary>Bisects for a version that added or removed the peer.</summary>
    /// <returns>The number of versions if the last one does not agree.</returns>
    private int FindVersion(PolicyPeer peer, bool isMember)
    {
        var (low, high) = (0, _versions.Count - 1);
        if (high < 0 || _versions[high].Members.Contains(peer) != isMember)
            return _versions.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _versions[middle].Members.Contains(peer) == isMember ? (low, middle) : (middle + 1, high);
        }
        return high;
    }
}
