using Fabric.Cluster;

namespace Fabric.Encryption.Agent;

/// <summary>Withdraws the WireGuard keys of removed nodes. Lowers the pods' MTU once all nodes have keys, and restores it once none has.</summary>
public sealed class ClusterKeysController(LeaderTerm term) : ISingletonController
{
    private readonly ClusterEntity<ClusterKeys.State> _keys = term.Entities.Get(ClusterKeys.Stream);

    public Task WatchAsync(CancellationToken cancellationToken) => Task.Delay(Timeout.InfiniteTimeSpan, term.Time, cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        var members = term.Members.Members;
        foreach (var gone in _keys.State.Members.Values.Select(m => m.Published).Where(IsNodeRemoved))
        {
            var withdraw = new ClusterKeys.Command.Withdraw(new NodeRef(gone.Node, gone.NodeUid), "it is no longer a member");
            if (term.RetryIfFailed(await _keys.AskAsync(withdraw, cancellationToken)) is { } retry)
                return retry;
        }
        var state = _keys.State;
        var needsMtuChange = state.IsMtuReduced ? state.Members.IsEmpty : !state.Members.IsEmpty && state.Members.Count == members.Count;
        // Wait until all agents are reachable: pods on a node whose agent is down would keep the old MTU.
        return needsMtuChange && !members.Values.Any(m => m.State is MemberState.Unreachable or MemberState.Down)
            ? term.RetryIfFailed(await _keys.AskAsync(new ClusterKeys.Command.SetMtu(!state.IsMtuReduced), cancellationToken))
            : null;
    }

    /// <summary>
    /// Whether the node that published these keys was removed or replaced.
    /// If a node has pod CIDRs but no membership entry, the store has lost that entry. The node was not removed, so its peers must keep encrypting.
    /// </summary>
    private bool IsNodeRemoved(ClusterKeyEvent.KeysPublished keys) => term.Members.Members.TryGetValue(keys.Node, out var member)
        ? member.Uid != keys.NodeUid
        : term.Members.Former.ContainsKey(keys.NodeUid) || !term.Entities.PodCidr.State.Assigned.ContainsKey(keys.NodeUid);
}
