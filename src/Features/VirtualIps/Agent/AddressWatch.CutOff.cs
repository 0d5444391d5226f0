using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Detects whether other nodes may have taken over this node's virtual IPs without its knowledge.</summary>
/// <remarks>
/// A takeover is written to the store. If the store is unreachable, the node asks other agents for their state. If they can't reach the store either, no node
/// can take over addresses, and none moves.
/// </remarks>
internal sealed partial class AddressWatch
{
    /// <summary>After this long without probe replies, a node verifies that it still owns its addresses, before other nodes take them.</summary>
    private static readonly TimeSpan VerifyAfter = TimeSpan.FromMilliseconds(1_400);

    /// <summary>How often the node verifies this again while nothing else has changed.</summary>
    private static readonly TimeSpan VerifyInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(1);

    private (ImmutableSortedSet<NodeName> Unresponsive, long At)? _lastVerified;

    private async Task<bool> IsCutOffAsync(ImmutableArray<NodeName> probers, List<NodeName> probed, CancellationToken cancellationToken)
    {
        var unresponsive = probers.Where(IsUnresponsive).ToImmutableSortedSet();
        var mayBeIsolated = !unresponsive.IsEmpty || probed.Count > 0 && probed.All(IsUnresponsive) || assignments.IsCutOff;
        // A node that was cut off has missed changes of its addresses, and the store watch needs a moment to deliver them.
        var isStateFresh = IsUpToDate && !_isCutOff;
        if (isStateFresh && !mayBeIsolated && !assignments.IsWatchInterrupted)
        {
            _lastVerified = null;
            return false;
        }
        // Rate-limited, because a node that probes this one may be down, or the store unavailable, for a long time.
        if (isStateFresh && _lastVerified is { } last && last.Unresponsive.SetEquals(unresponsive) && time.GetElapsedTime(last.At) < VerifyInterval)
            return false;
        if (!await VerifyOwnershipAsync([.. probed], cancellationToken) && (mayBeIsolated || _isCutOff))
            return true;
        _lastVerified = (unresponsive, time.GetTimestamp());
        return false;
    }

    /// <summary>Whether a node has stopped answering probes. A paused process sends none, so after a pause only the latest probe counts.</summary>
    private bool IsUnresponsive(NodeName node) => IsUpToDate ? _liveness.UnreachableFor(node) >= VerifyAfter : !_liveness.IsReachable(node);

    /// <summary>Reads the current assignments from the store, or from other agents that may still reach it.</summary>
    private async Task<bool> VerifyOwnershipAsync(ImmutableArray<NodeName> peers, CancellationToken cancellationToken)
    {
        using var agentQueries = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var agents = WithTimeoutAsync(StoreTimeout, token => assignments.QueryAgentsAsync(peers, token), agentQueries.Token);
        var hasStore = await WithTimeoutAsync(StoreTimeout, token => assignments.AskAsync(null, token), cancellationToken) is not null;
        if (hasStore)
            agentQueries.Cancel();
        return await agents || hasStore;
    }
}
