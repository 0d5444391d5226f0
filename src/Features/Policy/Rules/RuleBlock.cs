using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>An IP block as a peer of a rule.</summary>
/// <remarks>
/// Users name a node by its own addresses, but its packets to and from pods carry an address in its pod CIDR. So on the default network, the node's own
/// addresses determine whether it is in the block. If the block covers none of them, the address in the packets counts, as it does for a pod.
/// </remarks>
internal sealed class RuleBlock : IEquatable<RuleBlock>
{
    private readonly IpBlock _block;
    private readonly bool _hasNodes;
    private readonly bool _hasGateways;

    /// <param name="rule">The rule that names it.</param>
    /// <param name="attachments">The rule's NetworkAttachmentDefinitions if it applies to a secondary network, where nodes have no addresses.</param>
    public RuleBlock(IpBlock block, PolicyRule rule, ImmutableArray<string> attachments)
    {
        (_block, _hasNodes) = (block, attachments.IsEmpty);
        // Egress rules cover the nodes' gateway addresses too, or a pod could bypass an exception or a Deny rule. A plain allow rule need not.
        _hasGateways = _hasNodes && rule.Direction == PolicyDirection.Egress
            && (rule is not { Tier: PolicyTier.NetworkPolicy, Action: PolicyAction.Accept } || !block.Except.IsEmpty);
        Name = _hasGateways ? $"to {block}" : _hasNodes ? $"{block}" : $"{block} on {string.Join(',', attachments)}";
    }

    private RuleBlock(IpBlock block, PolicyDirection direction)
    {
        (_block, IsOutside, Name) = (block, true, OutsideSets.NameOf(block, direction));
        // A node of the last release masquerades external clients with its gateway address, so only a block with all addresses is sure to have them.
        _hasGateways = direction == PolicyDirection.Ingress && block is { Cidr.PrefixLength: 0, Except.IsEmpty: true };
    }

    public IpBlock Block => _block;

    /// <summary>Whether it is one of the <see cref="OutsideSets"/>.</summary>
    public bool IsOutside { get; }

    /// <summary>
    /// The human-readable name of its address set in the journal: <c>10.0.0.0/8</c>, <c>to 10.0.0.0/8 except 10.1.0.0/16</c>, <c>10.0.0.0/8 on shop/lan</c>.
    /// </summary>
    public string Name { get; }

    public static RuleBlock Outside(IpBlock block, PolicyDirection direction) => new(block, direction);

    /// <param name="podNetwork">All addresses that pods may have.</param>
    /// <param name="listsExceptions">See <see cref="RuleSets.ListsExceptions"/>.</param>
    public ImmutableSortedSet<PolicyPeer> ResolvePeers(ImmutableArray<PeerNode> nodes, ImmutableArray<Cidr> podNetwork, bool listsExceptions)
    {
        if (IsOutside)
            return ResolveOutside(nodes, podNetwork, listsExceptions);
        if (!_hasNodes)
            return PeersWithout([], listsExceptions);
        var (added, excluded) = (new List<Cidr>(), new List<Cidr>());
        foreach (var node in nodes)
        {
            foreach (var address in _hasGateways ? node.SourceAddresses.AddRange(node.Gateways) : node.SourceAddresses)
            {
                if (CoversNode(node, address) is var isIn && isIn != _block.Contains(address))
                    (isIn ? added : excluded).Add(new Cidr(address, address.Width));
            }
        }
        return PeersWithout(excluded, listsExceptions).Union(added.Select(host => new PolicyPeer(host)));
    }

    public bool Equals(RuleBlock? other) => other is not null && Name == other.Name;

    public override bool Equals(object? obj) => Equals(obj as RuleBlock);

    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);

    private ImmutableSortedSet<PolicyPeer> PeersWithout(List<Cidr> excluded, bool listsExceptions)
    {
        var block = excluded.Count == 0 ? _block : new IpBlock(_block.Cidr, _block.Except.Concat(excluded));
        return listsExceptions && !_block.Except.IsEmpty ? block.Listed : block.Peers;
    }

    private ImmutableSortedSet<PolicyPeer> ResolveOutside(ImmutableArray<PeerNode> nodes, ImmutableArray<Cidr> podNetwork, bool listsExceptions)
    {
        if (podNetwork.Any(pods => pods.Contains(_block.Cidr)))
            return [];
        var peers = PeersWithout([.. podNetwork.Where(pods => _block.Cidr.Contains(pods))], listsExceptions);
        var gateways = _hasGateways ? nodes.SelectMany(node => node.Gateways).Where(_block.Contains) : [];
        return peers.Union(gateways.Select(gateway => new PolicyPeer(new Cidr(gateway, gateway.Width))));
    }

    private bool CoversNode(PeerNode node, IpAddress address)
    {
        var isCovered = false;
        foreach (var nodeAddress in address.IsV6 == _block.Cidr.IsV6 ? node.Addresses : [])
        {
            if (!_block.Cidr.Contains(nodeAddress))
                continue;
            if (!_block.Contains(nodeAddress))
                return false;
            isCovered = true;
        }
        // An exception may also name this exact address.
        return isCovered ? !_block.Except.Contains(new Cidr(address, address.Width)) : _block.Contains(address);
    }
}
