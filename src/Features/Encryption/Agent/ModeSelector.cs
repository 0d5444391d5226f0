using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;

namespace Fabric.Encryption.Agent;

/// <summary>Decides the effective encryption mode. It lags behind the configured one for as long as switching would cut running pods off.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class ModeSelector(NodeParameters node, NodeProjection projection, ClusterLink cluster, TimeProvider time)
{
    // Strict mode begins at once if the previous agent was strict, or after a reboot, when there are no running pods to cut off.
    // The node's state describes the previous agent until this one has journalled its start.
    private bool _canBeStrict = projection.State.Encryption.Mode == EncryptionMode.Strict || projection.State.Agent?.BootId != node.BootId;
    private long _readySince = time.GetTimestamp();

    /// <summary>Why the effective mode differs from the configured one, or null.</summary>
    public string? DelayReason { get; private set; }

    /// <param name="keys">Null while the cluster store has not been read.</param>
    public EncryptionMode Select(EncryptionState current, WireGuardStatus status, bool hasKeys, ClusterKeys.State? keys)
    {
        var desired = node.Options.Encryption.Mode;
        DelayReason = desired switch
        {
            EncryptionMode.Strict when StrictModeBlocker(current, status) is { } reason => $"strict mode is not in effect yet: {reason}",
            EncryptionMode.Off when hasKeys && DisableBlocker(current, keys) is { } reason => $"this node still encrypts: {reason}",
            _ => null,
        };
        return DelayReason is null ? desired : EncryptionMode.On;
    }

    private string? StrictModeBlocker(EncryptionState current, WireGuardStatus status)
    {
        if (_canBeStrict |= status.IsStrict)
            return null;
        var blocker = !cluster.HasSynced || cluster.StoreFault is not null ? "the cluster store is unavailable, or has not been read yet"
            : NodeList.Describe(projection.State.Tunnels.Keys.Where(peer => current.SessionWith(peer) is null)) is { } plain
                ? $"packets to {plain} are not encrypted"
            : NodeList.Describe(cluster.AbsentMembers) is { } absent ? $"the agent is down or unreachable on {absent}"
            : projection.State.Bridge.Configured?.DirectMtuBytes is not null ? "this node still accepts unencrypted packets from direct routing"
            : null;
        if (blocker is not null)
            _readySince = time.GetTimestamp();
        var delay = node.Options.Encryption.StrictDelay;
        _canBeStrict = blocker is null && time.GetElapsedTime(_readySince) >= delay;
        return _canBeStrict ? null : blocker ?? $"it begins when encryption has been active on all nodes for {delay.TotalSeconds:0} s";
    }

    private string? DisableBlocker(EncryptionState current, ClusterKeys.State? keys)
    {
        if (keys is null)
            return current.Mode == EncryptionMode.Off ? null : "the cluster store has not been read";
        var strict = NodeList.Describe(keys.Members.Where(m => m.Value.Published.IsStrict && m.Key != node.Options.NodeName).Select(m => m.Key));
        return strict is null ? null : $"strict mode is still enabled on {strict}";
    }
}
