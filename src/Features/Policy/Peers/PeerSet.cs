using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>The addresses that currently match one peer selector of policy rules.</summary>
/// <remarks>
/// An address may be added twice, because a new pod can get it before the old pod's deletion is known. It stays until the last pod releases it.
/// </remarks>
internal sealed class PeerSet(PeerSelector selector)
{
    private readonly Dictionary<PolicyPeer, int> _duplicates = [];

    public PeerSelector Selector => selector;

    /// <summary>The number of subscriptions to this set.</summary>
    public int Followers { get; set; }

    public ImmutableSortedSet<PolicyPeer> Members { get; private set; } = [];

    public void Initialize(IEnumerable<PolicyPeer> peers)
    {
        var members = ImmutableSortedSet.CreateBuilder<PolicyPeer>();
        foreach (var peer in peers)
        {
            if (!members.Add(peer))
                CountDuplicate(peer, 1);
        }
        Members = members.ToImmutable();
    }

    /// <returns>Whether the members changed.</returns>
    public bool Replace(IReadOnlyCollection<PolicyPeer> old, IReadOnlyCollection<PolicyPeer> @new)
    {
        var before = Members;
        var members = before.ToBuilder();
        // Add before removing, so that an unchanged address never leaves the set.
        foreach (var peer in @new)
        {
            if (!members.Add(peer))
                CountDuplicate(peer, 1);
        }
        foreach (var peer in old)
        {
            if (_duplicates.ContainsKey(peer))
                CountDuplicate(peer, -1);
            else
                members.Remove(peer);
        }
        Members = members.ToImmutable();
        return !ReferenceEquals(Members, before);
    }

    private void CountDuplicate(PolicyPeer peer, int delta)
    {
        var count = _duplicates.GetValueOrDefault(peer) + delta;
        if (count == 0)
            _duplicates.Remove(peer);
        else
            _duplicates[peer] = count;
    }
}
