using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The members of one followed selector.</summary>
/// <remarks>
/// An address may come twice: a new pod can have it before the end of the old one is known. It stays until the last one gives it up.
/// </remarks>
internal sealed class PeerSet(PeerSelector selector)
{
    private readonly Dictionary<PolicyPeer, int> _repeats = [];

    public PeerSelector Selector => selector;

    /// <summary>How many follow it.</summary>
    public int Followers { get; set; }

    public ImmutableSortedSet<PolicyPeer> Members { get; private set; } = [];

    public void Fill(IEnumerable<PolicyPeer> peers)
    {
        var members = ImmutableSortedSet.CreateBuilder<PolicyPeer>();
        foreach (var peer in peers)
        {
            if (!members.Add(peer))
                Repeat(peer, 1);
        }
        Members = members.ToImmutable();
    }

    /// <returns>Whether the members changed.</returns>
    public bool Replace(IReadOnlyCollection<PolicyPeer> old, IReadOnlyCollection<PolicyPeer> @new)
    {
        var before = Members;
        var members = before.ToBuilder();
        // First what comes, so that an address that stays never leaves.
        foreach (var peer in @new)
        {
            if (!members.Add(peer))
                Repeat(peer, 1);
        }
        foreach (var peer in old)
        {
            if (_repeats.ContainsKey(peer))
                Repeat(peer, -1);
            else
                members.Remove(peer);
        }
        Members = members.ToImmutable();
        return !ReferenceEquals(Members, before);
    }

    private void Repeat(PolicyPeer peer, int by)
    {
        var count = _repeats.GetValueOrDefault(peer) + by;
        if (count == 0)
            _repeats.Remove(peer);
        else
            _repeats[peer] = count;
    }
}
