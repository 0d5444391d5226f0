using Fabric.Messages;

namespace Fabric.History;

/// <summary>Filters the output of <c>fabric diff</c>. A null filter matches everything.</summary>
/// <param name="Pod">One pod's port, addresses and flows: NAMESPACE/NAME.</param>
/// <param name="Node">One other node: its membership, the tunnels to it, and their flows.</param>
public sealed record DiffScope(string? Pod, NodeName? Node, bool FlowsOnly)
{
    /// <summary>The pods to show, as NAMESPACE/NAME; null for all.</summary>
    public IReadOnlyCollection<string>? Pods { get; init; } = Pod is null ? null : [Pod];

    internal bool IsUnfiltered => Pods is null && Node is null && !FlowsOnly;

    internal bool Includes(StateItem item) => !FlowsOnly && IsAbout(item.Events, item.Pod?.ToString());

    /// <param name="pod">The pod that the item belongs to, if any.</param>
    internal bool IsAbout(CauseSelector? events, string? pod)
    {
        if (Pods is not null && (pod is null || !Pods.Contains(pod)))
            return false;
        if (Node is not { } node)
            return true;
        return events is { } selector && (selector.Subject == node.Value || IsTunnelTo(selector.Stream, node));
    }

    private static bool IsTunnelTo(PersistenceId stream, NodeName peer) =>
        stream.Kind == Fabric.Entities.Tunnel.PersistenceKind && (stream.Key == peer.Value || stream.Key.EndsWith($"/{peer}", StringComparison.Ordinal));
}
