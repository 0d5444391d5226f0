using System.Collections.Concurrent;

namespace Fabric.Remoting;

/// <summary>The nodes with which this agent has lost its connection, in either direction. It outlives a downed actor system. Any thread may use it.</summary>
internal sealed class SuspectNodes
{
    private readonly ConcurrentDictionary<string, bool> _nodes = new(StringComparer.Ordinal);

    public bool Contains(string node) => _nodes.ContainsKey(node);

    public void Add(IEnumerable<string> nodes)
    {
        foreach (var node in nodes)
            _nodes[node] = true;
    }

    public void Remove(string node) => _nodes.TryRemove(node, out _);
}
