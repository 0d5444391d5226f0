using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;

namespace Fabric.Encryption.Agent;

/// <summary>Decides the mode that is in effect. It lags behind the option for as long as the change would cut running pods off.</summary>
/// <remarks>Lives on the event loop.</remarks>
internal sealed class ModeSelector(NodeParameters node, NodeFold fold, ClusterLink cluster, TimeProvider time)
{
    // The node's state describes the previous agent until this one has journalled its start.
    private bool _isStrictDue = fold.State.Encryption.Mode == EncryptionMode.Strict || fold.State.Agent?.BootId != node.BootId;
    private long _readySince = time.GetTimestamp();

    /// <summary>Why the effective mode differs from the configured one, or null.</summary>
    public string? Delay { get; private set; }

    /// <param name="keys">Null while the cluster store has not been read.</param>
    public EncryptionMode Select(EncryptionState current, WireGuardStatus status, bool hasKeys, ClusterKeys.State? keys)
    {
        var wanted = node.Options.Encryption.Mode;
        Delay = wanted switch
        {
            EncryptionMode.Strict when WhyNotStrict(current, status) is { } reason => $"strict mode is not in effect yet: {reason}",
            EncryptionMode.Off when hasKeys && WhyNotOff(current, keys) is { } reason => $"this node still encrypts: {reason}",
            _ => null,
        };
        return Delay is null ? wanted : EncryptionMode.On;
    }

    private string? WhyNotStrict(EncryptionState current, WireGuardStatus status)
    {
        if (_isStrictDue |= status.IsStrict)
            return null;
        var obstacle = !cluster.HasSynced || cluster.StoreFault is not null ? "the cluster store has not been read"
            : NodeList.Describe(fold.State.Tunnels.Keys.Where(peer => current.SessionWith(peer) is null)) is { } plain ? $"packets to {plain} are not encrypted"
            : NodeList.Describe(cluster.AbsentMembers) is { } absent ? $"no agent runs on {absent}"
            : fold.State.Bridge.Configured?.DirectMtuBytes is not null ? "this node still accepts direct packets"
            : null;
        if (obstacle is not null)
            _readySince = time.GetTimestamp();
        var delay = node.Options.Encryption.StrictDelay;
        _isStrictDue = obstacle is null && time.GetElapsedTime(_readySince) >= delay;
        return _isStrictDue ? null : obstacle ?? $"it begins when all nodes have encrypted for {delay.TotalSeconds:0} s";
    }

    private string? WhyNotOff(EncryptionState current, ClusterKeys.State? keys)
    {
        if (keys is null)
            return current.Mode == EncryptionMode.Off ? null : "the cluster store has not been read";
        var strict = NodeList.Describe(keys.Members.Where(m => m.Value.Published.IsStrict && m.Key != node.Options.NodeName).Select(m => m.Key));
        return strict is null ? null : $"strict mode is on at {strict}";
    }
}
