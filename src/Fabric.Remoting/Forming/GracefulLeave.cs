using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>Leaves the Akka cluster and terminates the actor system. Leaving takes seconds, so it is cut short if no other member remains.</summary>
internal sealed class GracefulLeave(ClusterContext context, LeaseObserver slots)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public async Task RunAsync(ClusterSystem system, MemberSlotLease slot)
    {
        // Clear the address in this agent's lease, so that it is not used as a seed node, and other leaving members do not wait for it.
        slot.Record = context.IdleSlotRecord;
        using var stopping = new CancellationTokenSource();
        var whenAlone = WhenAloneAsync(stopping.Token);
        await Task.WhenAll(slot.WriteAsync(CancellationToken.None), system.LeaveAsync(whenAlone));
        await stopping.CancelAsync();
        await whenAlone;
    }

    private async Task WhenAloneAsync(CancellationToken cancellationToken)
    {
        while (HasRemainingMember() && !cancellationToken.IsCancellationRequested)
            await NoThrow.Delay(PollInterval, context.Time, cancellationToken);
    }

    /// <summary>Whether another reachable member stays in the cluster. The store shows that a member is leaving before gossip does.</summary>
    private bool HasRemainingMember()
    {
        var leaving = slots.HasSynced
            ? ClusterSnapshot.Of(slots.Snapshot()).Slots.Where(s => s.Record is { Address: null }).Select(s => s.Record!.Node).ToHashSet(StringComparer.Ordinal)
            : [];
        var self = context.Options.Node;
        return context.Observations.Members.Any(m =>
            m.Node != self && m.Status is "joining" or "weaklyup" or "up" && !m.UnreachableFrom.Contains(self) && !leaving.Contains(m.Node));
    }
}
