using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>A default-network prefix that is routed to a node in addition to its pod CIDRs. The node reserves none of its addresses for itself.</summary>
/// <param name="Pool">The name of the prefix's PodIPPool.</param>
/// <param name="Claim">NAMESPACE/NAME of the PodIPClaim that reserves this single address; null for an ordinary block.</param>
public sealed record RoutedPrefix(Cidr Prefix, NodeName Node, [property: Redact(Sensitive.Name)] string Pool,
    [property: Redact(Sensitive.PodKey), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Claim = null);

/// <summary>The routed prefixes of all nodes. They do not overlap. Immutable.</summary>
public sealed class RoutedPrefixes
{
    private readonly ImmutableSortedDictionary<NodeName, ImmutableSortedSet<Cidr>> _byNode;
    private readonly ImmutableSortedSet<int> _lengths;

    private RoutedPrefixes(
        ImmutableSortedDictionary<Cidr, RoutedPrefix> all, ImmutableSortedDictionary<NodeName, ImmutableSortedSet<Cidr>> byNode,
        ImmutableSortedSet<int> lengths) =>
        (All, _byNode, _lengths) = (all, byNode, lengths);

    public static RoutedPrefixes Empty { get; } =
        new(ImmutableSortedDictionary<Cidr, RoutedPrefix>.Empty, ImmutableSortedDictionary<NodeName, ImmutableSortedSet<Cidr>>.Empty, []);

    public ImmutableSortedDictionary<Cidr, RoutedPrefix> All { get; }

    public IEnumerable<NodeName> Nodes => _byNode.Keys;

    /// <summary>Returns the same instance until that node's prefixes change.</summary>
    public ImmutableSortedSet<Cidr> ForNode(NodeName node) => _byNode.GetValueOrDefault(node, ImmutableSortedSet<Cidr>.Empty);

    public RoutedPrefix? Find(IpAddress address)
    {
        foreach (var length in _lengths)
        {
            if (length <= address.Width && All.TryGetValue(new Cidr(address, length), out var found))
                return found;
        }
        return null;
    }

    public RoutedPrefixes Add(RoutedPrefix route)
    {
        var others = Remove(route.Prefix);
        return new(others.All.Add(route.Prefix, route), others._byNode.SetItem(route.Node, others.ForNode(route.Node).Add(route.Prefix)),
            _lengths.Add(route.Prefix.PrefixLength));
    }

    public RoutedPrefixes Remove(Cidr prefix)
    {
        if (!All.TryGetValue(prefix, out var route))
            return this;
        var remaining = ForNode(route.Node).Remove(prefix);
        return new(All.Remove(prefix), remaining.IsEmpty ? _byNode.Remove(route.Node) : _byNode.SetItem(route.Node, remaining), _lengths);
    }
}

/// <summary>The state of the feature that decides the routed prefixes.</summary>
public interface IRoutedPrefixSource : IStateSlice
{
    RoutedPrefixes Prefixes { get; }

    /// <summary>The kind of its stream of <see cref="IRoutedPrefixEvent"/>s.</summary>
    string StreamKind { get; }
}

/// <summary>An event that changes the routed prefixes.</summary>
public interface IRoutedPrefixEvent : IEvent
{
    /// <summary>The prefixes that are no longer routed to these nodes.</summary>
    ImmutableArray<RoutedPrefix> Withdrawn { get; }
}
