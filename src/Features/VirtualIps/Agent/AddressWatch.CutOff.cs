using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Whether others may have taken this node's addresses over without its knowledge.</summary>
/// <remarks>
/// They write that to the store. Where the store does not answer, other agents tell what they know. If it answers none of them either, nobody can take
/// addresses over, and all stay where they are.
/// </remarks>
internal sealed partial class AddressWatch
{
    /// <summary>After this a node that is not answered makes sure that its addresses are still its own, before others take them.</summary>
    private static readonly TimeSpan InDoubtAfter = TimeSpan.FromMilliseconds(1_400);

    /// <summary>How often it makes sure again while nothing else has changed.</summary>
    private static readonly TimeSpan ConfirmEvery = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan StoreAnswersTimeout = TimeSpan.FromSeconds(1);

    private (ImmutableSortedSet<NodeName> Silent, long At)? _confirmed;

    private async Task<bool> IsCutOffAsync(ImmutableArray<NodeName> guards, List<NodeName> asked, CancellationToken cancellationToken)
    {
        var silent = guards.Where(IsSilent).ToImmutableSortedSet();
        var isLost = !silent.IsEmpty || asked.Count > 0 && asked.All(IsSilent) || assignments.IsAlone;
        // One that was cut off has missed what became of its addresses, and the watch of the store needs a moment to tell.
        var isSure = IsUpToDate && !_isCutOff;
        if (isSure && !isLost && !assignments.IsInterrupted)
        {
            _confirmed = null;
            return false;
        }
        // A guard may be dead for long, or the store away.
        if (isSure && _confirmed is { } last && last.Silent.SetEquals(silent) && time.GetElapsedTime(last.At) < ConfirmEvery)
            return false;
        if (!await MakeSureAsync([.. asked], cancellationToken) && (isLost || _isCutOff))
            return true;
        _confirmed = (silent, time.GetTimestamp());
        return false;
    }

    /// <summary>Who has not looked for a while has asked nobody either, so that only the last answer counts.</summary>
    private bool IsSilent(NodeName node) => IsUpToDate ? _machines.NoWordFrom(node) >= InDoubtAfter : !_machines.Answers(node);

    /// <summary>Reads what the cluster has decided, from the store or from other agents, which may reach it.</summary>
    private async Task<bool> MakeSureAsync(ImmutableArray<NodeName> others, CancellationToken cancellationToken)
    {
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var agents = WithinAsync(StoreAnswersTimeout, token => assignments.AskAgentsAsync(others, token), asking.Token);
        var hasStore = await WithinAsync(StoreAnswersTimeout, token => assignments.AskAsync(null, token), cancellationToken) is not null;
        if (hasStore)
            asking.Cancel();
        return await agents || hasStore;
    }
}
