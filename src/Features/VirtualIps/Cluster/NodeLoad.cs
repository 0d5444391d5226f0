using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Counts the virtual IPs that each eligible node announces, to spread them evenly.</summary>
public sealed class NodeLoad(IEnumerable<NodeName> nodes)
{
    private readonly SortedDictionary<NodeName, int> _counts = new(nodes.ToDictionary(n => n, _ => 0));
    private readonly Dictionary<NodeName, uint> _hashes = [];

    /// <returns>False: the node can't announce addresses.</returns>
    public bool TryAddAddress(NodeName node)
    {
        if (!_counts.TryGetValue(node, out var count))
            return false;
        _counts[node] = count + 1;
        return true;
    }

    /// <summary>The node with the fewest addresses. Ties are broken by a hash of the address, so that not every cluster starts with its first node.</summary>
    public NodeName? LeastLoaded(IpAddress address, ImmutableArray<NodeName>? candidates)
    {
        var (best, seed) = (((int Count, uint Rank, NodeName Node)?)null, Hash(address.ToString()));
        foreach (var (node, count) in _counts)
        {
            if (count > best?.Count || candidates?.Contains(node) == false)
                continue;
            var rank = unchecked((HashOf(node) ^ seed) * 2_654_435_761);
            if (best is not { } other || count < other.Count || rank < other.Rank)
                best = (count, rank, node);
        }
        return best?.Node;
    }

    private uint HashOf(NodeName node) => _hashes.TryGetValue(node, out var hash) ? hash : _hashes[node] = Hash(node.Value);

    /// <summary>FNV-1a: the same in every process.</summary>
    public static uint Hash(string text) => text.Aggregate(2_166_136_261, (hash, c) => unchecked((hash ^ c) * 16_777_619));
}
