using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>Supervises one actor system of a member: renews its slot (membership lease), publishes its status, and decides when it must be replaced.</summary>
/// <remarks>The epoch is an Akka cluster's generation number, and 0 until this agent is up in one.</remarks>
internal sealed class MemberIncarnation(ClusterContext context, ClusterSystem system, MemberSlotLease slot, LeaseWatcher watcher, ClusterJoiner joiner)
{
    /// <summary>Akka publishes MemberUp a moment before its own state shows it, so a joining member polls that state.</summary>
    private static readonly TimeSpan JoinPollInterval = TimeSpan.FromMilliseconds(100);

    private readonly AgentClusterOptions _options = context.Options;
    private long? _splitSince;

    public async Task<IncarnationEnd> RunAsync(CancellationToken cancellationToken)
    {
        slot.Record = context.IdleSlotRecord with { Address = system.Cluster.SelfAddress.ToString(), Uid = system.Cluster.SelfUniqueAddress.Uid };
        var status = new AgentClusterStatus(system.System, slot.Number, 0, []).WithSnapshot(ClusterSnapshot.Of(watcher.Observer.Snapshot()), context.Slots, []);
        context.Contacts.Update(status.Members);
        context.Publish(status);
        while (true)
        {
            var changeCount = watcher.Changed.Count;
            if (system.System.WhenTerminated.IsCompleted)
                return new IncarnationEnd("this agent was downed, and joins again");
            if (watcher.Observer.HasSynced)
            {
                var snapshot = ClusterSnapshot.Of(watcher.Observer.Snapshot());
                var before = status.Members;
                status = status.WithSnapshot(snapshot, context.Slots, context.Observations.Members);
                // Update the contacts only on a change, because an update restarts the search for a reachable member.
                if (joiner.Epoch == 0 && !before.SequenceEqual(status.Members))
                    context.Contacts.Update(status.Members);
                // Decide nothing while the store refuses writes, because all leases look expired then.
                if (slot.Fault is null && await StepAsync(snapshot, cancellationToken) is { } end)
                    return end;
            }
            if (slot.NextWriteDelay == TimeSpan.Zero && !await slot.WriteAsync(cancellationToken))
                return new IncarnationEnd("another agent has taken this agent's member slot") { NeedsOtherSlot = true };
            if (watcher.Observer.HasSynced)
                context.StoreFault = slot.Fault;
            // Publish after the write, so that the store shows the agent as up when its status does.
            context.Publish(status with { Epoch = joiner.Epoch, IsPartitioned = joiner.Partition is not null });
            await watcher.WaitAsync(changeCount, joiner.IsJoining ? JoinPollInterval : NextDeadline(), cancellationToken);
        }
    }

    private async Task<IncarnationEnd?> StepAsync(ClusterSnapshot snapshot, CancellationToken cancellationToken)
    {
        if (context.Slots.ShouldPromote(snapshot, slot.Number, _options.Node))
            return new IncarnationEnd("this agent takes a vacant slot among the members that may become the leader") { NeedsOtherSlot = true };
        if (await joiner.StepAsync(snapshot, cancellationToken) is { } reason)
            return new IncarnationEnd(reason);
        if (IsSplitBrain(snapshot))
        {
            var split = $"the Akka cluster with epoch {joiner.Epoch} has split: this agent joins the part with the lowest member slot";
            return new IncarnationEnd(split) { JoinsFirstSlot = true };
        }
        // If the slot's record was deleted or rolled back, switch to the short lease, so that it is rewritten promptly.
        var isStored = snapshot.Slots.Any(s => s.Number == slot.Number && s.Record?.Uid == slot.Record.Uid);
        slot.Record = slot.Record with
        {
            Epoch = joiner.Epoch,
            Partition = joiner.Partition,
            HasLongLease = isStored && context.Slots.MayUseLongLease(snapshot, slot.Number, joiner.Epoch),
        };
        return null;
    }

    /// <summary>Whether another cluster has the same epoch and the first slot. The split brain resolver gets time to down one of them first.</summary>
    private bool IsSplitBrain(ClusterSnapshot snapshot)
    {
        var isSplit = ClusterFormation.IsSplitFromFirstSlot(snapshot, joiner.Epoch, [.. context.Observations.Members.Select(m => m.Node)]);
        _splitSince = isSplit ? _splitSince ?? context.Time.GetTimestamp() : null;
        return _splitSince is { } since && context.Time.GetElapsedTime(since) > _options.LeaseDuration + ClusterSystem.StableAfter(_options.MemberSlots);
    }

    /// <summary>The time until the slot must be renewed, or another lease expires.</summary>
    private TimeSpan NextDeadline() => watcher.Observer.NextExpiry() is { } expiry && expiry < slot.NextWriteDelay ? expiry : slot.NextWriteDelay;
}

/// <summary>Why a member's actor system ends, and what its successor must do.</summary>
internal sealed record IncarnationEnd(string Reason)
{
    public bool NeedsOtherSlot { get; init; }

    /// <summary>Whether to use only the lowest slot as seed node. After a split brain, any other may be on the side that this agent has left.</summary>
    public bool JoinsFirstSlot { get; init; }
}
