using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The address sets that this node's rules refer to, and how they differ from those in the journal.</summary>
internal sealed class RuleSets
{
    private readonly Dictionary<string, RuleSet> _sets = new(StringComparer.Ordinal);
    private ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>>? _syncedState;
    private ImmutableArray<PeerNode> _nodes = [];

    /// <summary>The sets whose members depend on pods and nodes.</summary>
    public ImmutableSortedSet<PeerSelector> FollowedSelectors { get; private set; } = [];

    public void Acquire(NodeRule rule)
    {
        foreach (var selector in rule.Selectors)
            Acquire(selector);
        foreach (var block in rule.Blocks)
            Acquire(block.Name, null, block);
    }

    public void Release(NodeRule rule)
    {
        foreach (var selector in rule.Selectors)
            Release(selector);
        foreach (var block in rule.Blocks)
            Release(block.Name);
    }

    public void Acquire(PeerSelector selector)
    {
        if (Acquire(selector.ToString(), selector, null))
            FollowedSelectors = FollowedSelectors.Add(selector);
    }

    public void Release(PeerSelector selector)
    {
        if (Release(selector.ToString()))
            FollowedSelectors = FollowedSelectors.Remove(selector);
    }

    /// <summary>Members of a set that no rule names any more are ignored.</summary>
    public void SetMembers(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members)
    {
        if (!_sets.TryGetValue(selector.ToString(), out var set) || ReferenceEquals(set.Received, members))
            return;
        set.Received = members;
        ComputeMembers(set);
    }

    /// <summary>Updates the cluster's nodes. A set that matches a node may also need its addresses on the pod network, such as its gateway.</summary>
    public void SetNodes(ImmutableArray<PeerNode> nodes)
    {
        _nodes = nodes;
        foreach (var set in _sets.Values.Where(set => set.Block is not null || set is { Selector.NodeLabels: not null, Received: not null }))
            ComputeMembers(set);
    }

    public IEnumerable<PeerSelector> PendingSelectors =>
        _sets.Values.Where(set => set is { Members: null, RefCount: > 0 }).Select(set => set.Selector!).Order();

    /// <summary>The changes that bring the journal's sets up to date. Sets whose members have not arrived yet stay as they are.</summary>
    public (ImmutableArray<PeerSetChanged> Changed, ImmutableArray<string> Removed) ChangeFrom(
        ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> journalled)
    {
        if (ReferenceEquals(_syncedState, journalled))
            return ([], []);
        foreach (var (name, _) in _sets.Where(set => set.Value.RefCount == 0).ToList())
            _sets.Remove(name);
        var changed = new List<PeerSetChanged>();
        foreach (var (name, set) in _sets)
        {
            if (set.Members is null)
                continue;
            var old = journalled.GetValueOrDefault(name);
            if (old is not null && ReferenceEquals(old, set.SyncedMembers))
                continue;
            var change = PeerSetChanged.Between(name, old ?? [], set.Members);
            if (old is null || !change.Added.IsEmpty || !change.Removed.IsEmpty)
                changed.Add(change);
            else
                set.SyncedMembers = old;
        }
        ImmutableArray<string> removed = [.. journalled.Keys.Where(name => !_sets.ContainsKey(name))];
        _syncedState = changed.Count == 0 && removed.IsEmpty ? journalled : null;
        return ([.. changed.OrderBy(c => c.Set, StringComparer.Ordinal)], removed);
    }

    private bool Acquire(string name, PeerSelector? selector, RuleBlock? block)
    {
        if (!_sets.TryGetValue(name, out var set))
        {
            _sets[name] = set = new RuleSet(selector, block);
            if (block is not null)
                ComputeMembers(set);
        }
        _syncedState = null;
        return set.RefCount++ == 0;
    }

    private void ComputeMembers(RuleSet set)
    {
        set.Members = set.Block?.ResolvePeers(_nodes) ?? (set.Selector!.NodeLabels is null ? set.Received : WithNodes(set.Received!));
        (set.SyncedMembers, _syncedState) = (null, null);
    }

    /// <summary>The same nodes, plus the additional addresses at which pods reach them.</summary>
    private ImmutableSortedSet<PolicyPeer> WithNodes(ImmutableSortedSet<PolicyPeer> named) => named.Union(
        _nodes.Where(node => node.Addresses.Any(a => named.Contains(PeerAt(a)))).SelectMany(node => node.SourceAddresses.Concat(node.Gateways)).Select(PeerAt));

    private static PolicyPeer PeerAt(IpAddress address) => new(new Cidr(address, address.Width));

    private bool Release(string name)
    {
        _syncedState = null;
        return --_sets[name].RefCount == 0;
    }

    /// <param name="selector">Null: a block of addresses.</param>
    /// <param name="block">Null: a selector.</param>
    private sealed class RuleSet(PeerSelector? selector, RuleBlock? block)
    {
        public PeerSelector? Selector => selector;

        public RuleBlock? Block => block;

        /// <summary>The selector's members as received; null if none have arrived yet.</summary>
        public ImmutableSortedSet<PolicyPeer>? Received { get; set; }

        /// <summary>Null: not known yet.</summary>
        public ImmutableSortedSet<PolicyPeer>? Members { get; set; }

        /// <summary>The journal's set that is known to have the same members, so that a large one is compared only once.</summary>
        public ImmutableSortedSet<PolicyPeer>? SyncedMembers { get; set; }

        public int RefCount { get; set; }
    }
}
