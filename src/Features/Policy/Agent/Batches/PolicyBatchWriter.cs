using Fabric.Actors;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Decides when the received changes are journalled: one at once, a burst in batches, and those of a pod that is being attached first.</summary>
/// <remarks>Lives on the event loop.</remarks>
/// <param name="onApplied">Receives the time from a batch's first change to the confirmation of its flows.</param>
internal sealed class PolicyBatchWriter(
    ReceivedPolicies policies, EnforcedSlice<PolicyState, PoliciesChanged> journal, NodeProjection projection, TimeProvider time, Action<TimeSpan> onApplied)
{
    /// <summary>How long a change waits for the members of its new peer sets (the addresses that selectors match).</summary>
    private static readonly TimeSpan s_membersTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The same timeout when pods are attached but their policies are unknown because the journal was lost. Their previous flows still apply, and the agent
    /// may first have to watch all pods itself.
    /// </summary>
    private static readonly TimeSpan s_recoveryMembersTimeout = SharedPeers.FirstResponseTimeout + TimeSpan.FromSeconds(3);

    private readonly BatchPacer _pacer = new(time);
    private readonly List<(PodRef Pod, TaskCompletionSource<string?> Done)> _waitingPods = [];

    /// <summary>The addresses that pods of this node have just got. A pod's first packets must find them in the right sets.</summary>
    private readonly HashSet<IpAddress> _newAddresses = [];

    /// <summary>Batches that are in the journal, and whose flows are not confirmed yet.</summary>
    private readonly Queue<(long Ordering, long ReceivedAt)> _unconfirmed = [];

    /// <summary>When the batch began to wait for members; null if it does not. It takes no further changes meanwhile, or it might never be complete.</summary>
    private long? _awaitsMembersSince;

    private TimeSpan _compileTime;

    /// <summary>Whether changes were received that are not in the journal.</summary>
    public bool HasBacklog => policies.HasQueued || policies.BatchReceivedAt is not null || journal.JournalFault is not null;

    private bool IsRecovering => !journal.State.HasSynced && !projection.State.Ports.IsEmpty;

    private TimeSpan MembersTimeout => IsRecovering ? s_recoveryMembersTimeout : s_membersTimeout;

    /// <summary>Completes once a pass has journalled the changes received so far that concern the pod.</summary>
    /// <returns>Why they can't be journalled, or null.</returns>
    public Task<string?> WaitForPodAsync(PodRef pod, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waitingPods.Add((pod, done));
        return done.OrCancelledAsync(cancellationToken);
    }

    public void OnAddressesAssigned(IEnumerable<IpAddress> addresses) => _newAddresses.UnionWith(addresses);

    /// <summary>Reports the journal position up to which ports and flows are reconciled.</summary>
    /// <returns>Whether a batch was confirmed.</returns>
    public bool OnReconciled(long ordering)
    {
        var before = _unconfirmed.Count;
        while (_unconfirmed.TryPeek(out var batch) && batch.Ordering <= ordering)
            onApplied(time.GetElapsedTime(_unconfirmed.Dequeue().ReceivedAt));
        if (before > 0 && _unconfirmed.Count == 0)
            _pacer.OnConfirmed(HasBacklog);
        return _unconfirmed.Count < before;
    }

    /// <summary>A pass before all policies have been read, in which only closed pods and the members of known sets change.</summary>
    public async Task<WorkResult> WriteBeforeSyncAsync(Func<PolicyState, PoliciesChanged> change)
    {
        // This already requests the members of the selectors.
        policies.ApplyQueued();
        _newAddresses.Clear();
        await WriteAsync(_waitingPods.Count, state => PolicyChangeSplitter.Split(change(state)));
        policies.EndBatch();
        return WorkResult.RequeueAfter(journal.RetryDelay);
    }

    /// <summary>One pass. The result says when the next one is due.</summary>
    public async Task<WorkResult> WriteAsync()
    {
        if (!HasBacklog)
        {
            Release([.. _waitingPods], null);
            _newAddresses.Clear();
            return WorkResult.Done;
        }
        var (pause, hasUrgent) = (_pacer.Remaining, _waitingPods.Count + _newAddresses.Count > 0);
        if (pause > TimeSpan.Zero && !hasUrgent)
            return WorkResult.ContinueAfter(pause);
        var compilingAt = time.GetTimestamp();
        if (hasUrgent || _awaitsMembersSince is null)
            policies.ApplyQueued();
        policies.TakeRequestedMembers();
        _compileTime += time.GetElapsedTime(compilingAt);
        if (IsRecovering && _waitingPods.Count == 0 && LacksDeniedPeers())
            return WorkResult.ContinueAfter(s_membersTimeout);
        var membersWait = BatchMembersWait();
        if (pause == TimeSpan.Zero && membersWait == TimeSpan.Zero)
            return await WriteBatchAsync();
        var wait = pause > TimeSpan.Zero ? pause : membersWait;
        return hasUrgent ? await WriteUrgentAsync(wait, membersWait) : WorkResult.ContinueAfter(wait);
    }

    private async Task<WorkResult> WriteBatchAsync()
    {
        var (before, startedAt, causes) = (journal.State, time.GetTimestamp(), policies.Causes);
        _awaitsMembersSince = null;
        _newAddresses.Clear();
        await WriteAsync(_waitingPods.Count, state => causes.ToEvents(policies.ChangeFrom(state), state));
        if (!ReferenceEquals(before, journal.State))
        {
            _unconfirmed.Enqueue((projection.Journal.LastOrdering, policies.BatchReceivedAt ?? startedAt));
            // A throttled write has mostly waited.
            _pacer.OnSent(journal.IsThrottled ? TimeSpan.Zero : _compileTime + time.GetElapsedTime(startedAt), causes.IsMerged);
        }
        _compileTime = TimeSpan.Zero;
        policies.EndBatch();
        return WorkResult.RequeueAfter(policies.HasQueued ? TimeSpan.Zero : journal.RetryDelay);
    }

    /// <summary>Journals what the waiting pods need, while the rest of the batch waits.</summary>
    private async Task<WorkResult> WriteUrgentAsync(TimeSpan batchWait, TimeSpan membersWait)
    {
        var filter = new PodChangeFilter(policies.ChangeFrom(journal.State), journal.State);
        if (membersWait == TimeSpan.Zero && !_waitingPods.TrueForAll(waiter => filter.CanGoFirst(waiter.Pod)))
            return await WriteBatchAsync();
        var waits = _waitingPods.ToLookup(waiter => filter.CanGoFirst(waiter.Pod) ? MembersWait(filter.UsesSet(waiter.Pod)) : membersWait);
        var ready = waits[TimeSpan.Zero].ToList();
        var change = filter.Select([.. ready.Select(waiter => waiter.Pod)], _newAddresses);
        _newAddresses.Clear();
        await journal.WriteAsync(state => policies.Causes.ToEvents(change, state));
        Release(journal.JournalFault is null ? ready : [.. _waitingPods], journal.JournalFault);
        return WorkResult.ContinueAfter(waits.Select(group => group.Key).Where(wait => wait > TimeSpan.Zero).Append(batchWait).Min());
    }

    /// <param name="waiters">How many of the waiting pods the write serves. Those that come during the write may need later changes.</param>
    private async Task WriteAsync(int waiters, Func<PolicyState, IEnumerable<PoliciesChanged>> diff)
    {
        await journal.WriteAsync(diff);
        Release(_waitingPods.GetRange(0, journal.JournalFault is null ? waiters : _waitingPods.Count), journal.JournalFault);
    }

    /// <summary>Whether the batch would open what the flows of the lost journal deny.</summary>
    private bool LacksDeniedPeers()
    {
        var missing = policies.MissingSets(journal.State).Select(set => set.Set).ToHashSet(StringComparer.Ordinal);
        return missing.Count > 0 && policies.ChangeFrom(journal.State).Rules.Any(rule => DeniedPeers.IsIncomplete(rule, set => !missing.Contains(set)));
    }

    private void Release(List<(PodRef Pod, TaskCompletionSource<string?> Done)> waiters, string? fault)
    {
        _waitingPods.RemoveAll(waiters.Contains);
        waiters.ForEach(waiter => waiter.Done.TrySetResult(fault));
    }

    /// <summary>Pods that are attached meanwhile may add selectors to the batch, so its wait has a limit of its own.</summary>
    private TimeSpan BatchMembersWait()
    {
        var wait = MembersWait(_ => true);
        _awaitsMembersSince = wait > TimeSpan.Zero ? _awaitsMembersSince ?? time.GetTimestamp() : _awaitsMembersSince;
        return _awaitsMembersSince is { } since && time.GetElapsedTime(since) >= 2 * MembersTimeout ? TimeSpan.Zero : wait;
    }

    /// <summary>A new rule matches no peer until its sets have members, so it waits briefly for them.</summary>
    private TimeSpan MembersWait(Func<string, bool> isNeeded)
    {
        var timeout = MembersTimeout;
        return policies.MissingSets(journal.State).Where(set => isNeeded(set.Set)).Select(set => timeout - set.Age).Append(TimeSpan.Zero).Max();
    }
}
