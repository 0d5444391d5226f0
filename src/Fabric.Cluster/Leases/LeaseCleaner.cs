using Fabric.Messages;
using static Fabric.Cluster.LeaderTerm;

namespace Fabric.Cluster;

/// <summary>Runs on the leader, and deletes or shortens the leases that nodes no longer renew.</summary>
/// <param name="reachability">Null if the agents form no Akka cluster.</param>
internal sealed class LeaseCleaner(LeaderTerm term, IClusterStore store, NodeLeases leases, NodeName self, ReachableAgents? reachability)
{
    /// <summary>The shortest lease duration that all stores support.</summary>
    private static readonly TimeSpan s_minDuration = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Deletes the leases of removed nodes once they have expired or record a shutdown. Otherwise the store would keep one for every node that ever existed.
    /// </summary>
    public async Task DeleteLeasesAsync(CancellationToken cancellationToken)
    {
        foreach (var (lease, liveness, record) in leases.Snapshot())
        {
            if (record is null
                || record.State == NodeLeaseState.Up && liveness != LeaseLiveness.Expired
                || term.Members.Former.GetValueOrDefault(record.Uid) is not { State: MemberState.Removed } former
                || record.Incarnation > former.Incarnation)
                continue;
            if (await store.DeleteLeaseAsync(lease.Name, lease.Version, cancellationToken) is LeaseOutcome.Unknown unknown)
                term.ReportFault($"lease {lease.Name} of a removed node could not be deleted: {unknown.Reason}");
        }
    }

    /// <summary>
    /// A node that is reachable in the Akka cluster uses a lease of minutes. This shortens that lease once the node has been unreachable for a while, so
    /// that it expires. A node that still runs has noticed the partition by then, and has switched to a short lease itself.
    /// </summary>
    /// <returns>The time until the next lease must be shortened.</returns>
    public async Task<TimeSpan?> ShortenLeasesAsync(CancellationToken cancellationToken)
    {
        TimeSpan? next = null;
        if (reachability is not { IsWatching: true })
            return next;
        var timeout = term.Settings.LeaseDuration > ReachableAgents.UnreachableTimeout ? term.Settings.LeaseDuration : ReachableAgents.UnreachableTimeout;
        foreach (var (lease, liveness, record) in leases.Snapshot())
        {
            if (lease.Duration <= term.Settings.LeaseDuration || liveness == LeaseLiveness.Expired
                || record is not { State: NodeLeaseState.Up } || record.Node == self
                || reachability.UnreachableFor(record.Node) is not { } unreachableFor)
                continue;
            if (unreachableFor < timeout)
                next = MinDelay(next, timeout - unreachableFor);
            // A conflict needs no retry here: the lease has changed, and the next reconciliation evaluates its new content.
            else if (await store.PutLeaseAsync(lease.Name, (record with { IsUnreachable = true }).Encode(), s_minDuration, lease.Version, cancellationToken)
                is LeaseOutcome.Unknown)
                next = MinDelay(next, RetryAfter);
        }
        return next;
    }
}
