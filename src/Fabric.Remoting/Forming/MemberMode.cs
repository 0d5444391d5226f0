using Fabric.Cluster;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Remoting;

/// <summary>Runs an agent that has a member slot (a lease to join the Akka cluster). A downed actor system can't rejoin, so it is replaced.</summary>
internal sealed class MemberMode(ClusterContext context)
{
    private readonly LeaseWatcher _watcher = new(context.Store, RemotingJson.Prefix, context.Time,
        reason => context.StoreFault = $"leases can't be watched: {reason}");

    /// <summary>Acquires a slot and runs as a member. Returns if all slots are taken.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // A graceful leave still needs the lease watch, so the caller's token does not stop the watch.
        using var stopping = new CancellationTokenSource();
        var watching = _watcher.RunAsync(stopping.Token);
        try
        {
            while (await AcquireSlotAsync(cancellationToken) is { } slot)
            {
                // The next actor system (incarnation) keeps the slot, so it answers other agents even while the store is unavailable.
                IncarnationEnd? lastEnd = null;
                while (lastEnd is not { NeedsOtherSlot: true })
                    lastEnd = await RunIncarnationAsync(slot, lastEnd is { JoinsFirstSlot: true }, cancellationToken);
            }
        }
        finally
        {
            await stopping.CancelAsync();
            await watching;
            _watcher.Observer.Invalidate();
        }
    }

    /// <returns>Null if all slots are taken.</returns>
    private async Task<MemberSlotLease?> AcquireSlotAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(context.Options.LeaseDuration / 3);
        while (true)
        {
            var changeCount = _watcher.Changed.Count;
            if (_watcher.Observer.HasSynced)
            {
                if (context.ChooseSlot(ClusterSnapshot.Of(_watcher.Observer.Snapshot())) is not { } slot)
                    return null;
                await slot.WriteAsync(cancellationToken);
                context.StoreFault = slot.Fault;
                if (slot.IsWritten)
                    return slot;
            }
            await _watcher.WaitAsync(changeCount, backoff.Next(), cancellationToken);
        }
    }

    private async Task<IncarnationEnd> RunIncarnationAsync(MemberSlotLease slot, bool joinsFirstSlot, CancellationToken cancellationToken)
    {
        await using var system = await context.StartSystemAsync(slot.Number, cancellationToken);
        _ = system.System.WhenTerminated.ContinueWith(_ => _watcher.Changed.Raise(), TaskScheduler.Default);
        try
        {
            await using var gate = new RejoinGate(context, system.System, slot.Number, _watcher.Changed);
            var joiner = new ClusterJoiner(context, system.Cluster, gate, joinsFirstSlot);
            var end = await new MemberIncarnation(context, system, slot, _watcher, joiner).RunAsync(cancellationToken);
            context.Log.LogInformation("remoting: restarting the actor system: {Reason}", end.Reason);
            return end;
        }
        finally
        {
            if (!system.System.WhenTerminated.IsCompleted)
                await new GracefulLeave(context, _watcher.Observer).RunAsync(system, slot);
            context.Publish(new AgentClusterStatus(null, slot.Number, 0, []));
        }
    }
}
