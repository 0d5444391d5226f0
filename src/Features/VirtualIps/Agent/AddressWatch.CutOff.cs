using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Detects whether other nodes may have taken over this node's addresses without its knowledge.</summary>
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

    private (ImmutableSortedSet<NodeName> Silent, long At)? _confirmed;

    private async Task<bool> IsCutOffAsync(ImmutableArray<NodeName> guards, List<NodeName> asked, CancellationToken cancellationToken)
    {
        var silent = guards.Where(IsSilent).ToImmutableSortedSet();
        var isLost = !silent.IsEmpty || asked.Count > 0 && asked.All(IsSilent) || assignments.IsAlone;
        // A node that was cut off has missed changes of its addresses, and the store watch needs a moment to deliver them.
        var isSure = IsUpToDate && !_isCutOff;
        if (isSure && !isLost && !assignments.IsInterrupted)
        {
            _confirmed = null;
            return false;
        }
        // A node that probes this one may be down, or the store unavailable, for a long time.
        if (isSure && _confirmed is { } last && last.Silent.SetEquals(silent) && time.GetElapsedTime(last.At) < VerifyInterval)
            return false;
        if (!await VerifyOwnershipAsync([.. asked], cancellationToken) && (isLost || _isCutOff))
            return true;
        _confirmed = (silent, time.GetTimestamp());
        return false;
    }

    /// <summary>Whether a node has stopped answering probes. A paused process sends none, so after a pause only the latest probe counts.</summary>
    private bool IsSilent(NodeName node) => IsUpToDate ? _machines.UnreachableFor(node) >= VerifyAfter : !_machines.Answers(node);

    /// <summary>Reads the current assignments from the store, or from other agents that may still reach it.</summary>
    private async Task<bool> VerifyOwnershipAsync(ImmutableArray<NodeName> others, CancellationToken cancellationToken)
    {
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var agents = WithinAsync(StoreTimeout, token => assignments.AskAgentsAsync(others, token), asking.Token);
        var hasStore = await WithinAsync(StoreTimeout, token => assignments.AskAsync(null, token), cancellationToken) is not null;
        if (hasStore)
            asking.Cancel();
        return await agents || hasStore;
    }
}
