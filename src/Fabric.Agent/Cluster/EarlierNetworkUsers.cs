using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Cluster;

/// <summary>Collects the namespaces whose pods on this node use a network of an earlier release, so that they keep their access after the upgrade.</summary>
/// <remarks>The cluster store can record them only once the upgrade is final. Lives on the event loop.</remarks>
internal sealed class EarlierNetworkUsers
{
    private readonly HashSet<(NetworkName Network, string Namespace)> _unrecorded = [];
    private bool _isComplete;

    public bool IsWaiting => _unrecorded.Count > 0;

    /// <returns>The namespaces that the store should record now.</returns>
    public ImmutableArray<(NetworkName Network, string Namespace)> Update(NodeState node, VirtualNetworks.State cluster, int formatLevel)
    {
        if (!_isComplete)
            _unrecorded.UnionWith(UsersOn(node));
        // A pod that joins later has a grant, and must not keep its access when that is withdrawn.
        _isComplete = formatLevel >= FormatLevel.NetworkGrants;
        _unrecorded.RemoveWhere(user => cluster.Networks.GetValueOrDefault(user.Network)?.HasYetToKeep(user.Namespace) != true);
        return _isComplete ? [.. _unrecorded.OrderBy(user => user.Network).ThenBy(user => user.Namespace, StringComparer.Ordinal)] : [];
    }

    private static IEnumerable<(NetworkName, string)> UsersOn(NodeState node)
    {
        foreach (var port in node.Ports.Values)
        {
            if (port.Request is { Virtual: { } attachment, Pod: { } pod })
                yield return (attachment.Network, pod.Namespace);
        }
    }
}
