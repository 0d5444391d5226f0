using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>
/// Decides which nodes probe each other. Each node is probed by the next two nodes in name order, so that the work per node does not grow with the
/// cluster.
/// </summary>
/// <remarks>Nodes without virtual IPs are probed too. Otherwise a dead one would count as a prober, and be assigned virtual IPs.</remarks>
public static class ProbeRing
{
    private const int ProbersPerNode = 2;

    /// <param name="nodes">The nodes that can announce addresses. They need not include the node itself.</param>
    public static ImmutableArray<NodeName> ProbersOf(NodeName node, ImmutableSortedSet<NodeName> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        var others = nodes.Remove(node);
        var index = others.IndexOf(node);
        var next = index < 0 ? ~index : index;
        return [.. Enumerable.Range(0, Math.Min(ProbersPerNode, others.Count)).Select(i => others[(next + i) % others.Count])];
    }

    /// <summary>The nodes that a node probes; none if it can't announce addresses itself.</summary>
    /// <param name="nodes">The nodes that can announce addresses.</param>
    public static ImmutableArray<NodeName> ProbedBy(NodeName node, ImmutableSortedSet<NodeName> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        var index = nodes.IndexOf(node);
        return index < 0 ? []
            : [.. Enumerable.Range(1, Math.Min(ProbersPerNode, nodes.Count - 1)).Select(i => nodes[(index - i + nodes.Count) % nodes.Count])];
    }
}
