using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>
/// Who watches whom: each node is watched by the next two in the order of their names, so that a node has as much to do in a large cluster as in a small
/// one.
/// </summary>
/// <remarks>
/// Nodes without addresses are watched too. Otherwise a dead one would count as a guard, and be given addresses.
/// </remarks>
public static class AddressGuards
{
    private const int Count = 2;

    /// <param name="nodes">Those that can answer for addresses. The node itself may be missing.</param>
    public static ImmutableArray<NodeName> Of(NodeName node, ImmutableSortedSet<NodeName> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        var others = nodes.Remove(node);
        var index = others.IndexOf(node);
        var next = index < 0 ? ~index : index;
        return [.. Enumerable.Range(0, Math.Min(Count, others.Count)).Select(i => others[(next + i) % others.Count])];
    }

    /// <summary>The nodes that a node watches; none if it can't answer for addresses itself.</summary>
    /// <param name="nodes">Those that can.</param>
    public static ImmutableArray<NodeName> WatchedBy(NodeName node, ImmutableSortedSet<NodeName> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        var index = nodes.IndexOf(node);
        return index < 0 ? []
            : [.. Enumerable.Range(1, Math.Min(Count, nodes.Count - 1)).Select(i => nodes[(index - i + nodes.Count) % nodes.Count])];
    }
}
