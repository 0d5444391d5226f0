using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The address sets that this node's rules refer to, and how they differ from those in the journal.</summary>
internal sealed class RuleSets
{
    private readonly Dictionary<string, RuleSet> _sets = new(StringComparer.Ordinal);
    private ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>>? _syncedState;
    private ImmutableArray<PeerNode> _nodes = [];
    private ImmutableArray<Cidr> _podNetwork = [];

    /// <summary>The sets whose members depend on pods and nodes.</summary>
    public ImmutableSortedSet<PeerSelector> FollowedSelectors { get; private set; } = [];

    /// <summary>Whether a block's set lists its exceptions. Otherwise it has the CIDRs that remain without them, which the last release can read.</summary>
    public bool ListsExceptions
    {
        get;
        set
        {
            field = value;
            SetNodes(_nodes, _podNetwork);
        }
    } = true;

    /// <summary>The sizes of the journal's sets when the agent started. They count until a set's members have arrived.</summary>
    public Dictionary<string, int>? RestoredCounts { get; set; }

    /// <summary>The number of a followed set's members.</summary>
    public int CountOf(PeerSelector selector) =>
        _sets.GetValueOrDefault(selector.ToString())?.Received?.Count ?? RestoredCounts?.GetValueOrDefault(selector.ToString()) ?? 0;

    /// <summary>Follows a set only for <see cref="CountOf"/>. That does not put it into the journal.</summary>
    public void AcquireCount(PeerSelector selector)
    {
        Acquire(selector);
        _sets[selector.ToString()].CountOnlyRefs++;
    }

    public void ReleaseCount(PeerSelector selector)
    {
        _sets[selector.ToString()].CountOnlyRefs--;
        Release(selector);
    }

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

    private void Acquire(PeerSelector selector)
    {
        if (Acquire(selector.ToString(), selector, null))
            FollowedSelectors = FollowedSelectors.Add(selector);
    }

    private void Release(PeerSelector selector)
    {
        if (Release(selector.ToString()))
            FollowedSelectors = FollowedSelectors.Remove(selector);
    }

    /// <summary>Members of a set that no rule names any more are ignored.</summary>
    public void SetMembers(PeerSelector selector, ImmutableSortedSet<PolicyPeer> members)
    {
        if (!_sets.TryGetValue(selector.ToString(), out var set) || ReferenceEquals(set.Received, members))
            return;
        var isFirst = set.Received is null;
        set.Received = members;
        RestoredCounts?.Remove(selector.ToString());
        ComputeMembers(set);
        if (isFirst && selector.ToString() == OutsideSets.Nodes)
            SetNodes(_nodes, _podNetwork);
    }

    /// <summary>Updates the cluster's nodes. A set that matches a node may also need its addresses on the pod network, such as its gateway.</summary>
    public void SetNodes(ImmutableArray<PeerNode> nodes, ImmutableArray<Cidr> podNetwork)
    {
        (_nodes, _podNetwork) = (nodes, podNetwork);
        foreach (var set in _sets.Values.Where(set => set.Block is not null || set is { Selector.SelectsHosts: true, Received: not null }))
            ComputeMembers(set);
    }

    public IEnumerable<PeerSelector> PendingSelectors =>
        _sets.Values.Where(set => set is { Selector: not null, Members: null, RefCount: > 0 }).Select(set => set.Selector!).Order();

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
            if (set.Members is null || !set.IsUsed)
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
        ImmutableArray<string> removed = [.. journalled.Keys.Where(name => _sets.GetValueOrDefault(name) is not { IsUsed: true })];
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
        // Until the pod network and the nodes are known, their addresses would count as outside.
        if (set.Block is { IsOutside: true } && (_podNetwork.IsEmpty || _sets.GetValueOrDefault(OutsideSets.Nodes)?.Received is null))
            return;
        set.Members = set.Block?.ResolvePeers(_nodes, _podNetwork, ListsExceptions)
            ?? (set.Selector!.SelectsHosts ? WithNodes(set.Received!, set.Selector) : set.Received);
        (set.SyncedMembers, _syncedState) = (null, null);
    }

    /// <summary>The same hosts, plus the additional addresses from which nodes among them reach pods, or at which pods reach them.</summary>
    private ImmutableSortedSet<PolicyPeer> WithNodes(ImmutableSortedSet<PolicyPeer> named, PeerSelector selector) => named.Union(
        from node in _nodes
        where node.Addresses.Any(address => named.Contains(PeerAt(address)))
        from address in node.SourceAddresses.Concat(node.Addresses).Concat(node.LocalAddresses).Concat(selector.IsSource ? [] : node.Gateways)
        select PeerAt(address));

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

        /// <summary>The part of <see cref="RefCount"/> that comes from <see cref="AcquireCount"/>.</summary>
        public int CountOnlyRefs { get; set; }

        /// <summary>Whether a rule names it.</summary>
        public bool IsUsed => RefCount > CountOnlyRefs;
    }
}
