using Fabric.Messages;
using static Fabric.Cluster.SingletonTerm;

namespace Fabric.Cluster;

/// <summary>What the singletons' holder does with the leases of nodes that no longer renew them.</summary>
/// <param name="heard">Null without a cluster of agents.</param>
internal sealed class LeaseCleaner(SingletonTerm term, IClusterStore store, NodeLeases leases, NodeName self, ReachableAgents? heard)
{
    /// <summary>The shortest that all stores can write.</summary>
    private static readonly TimeSpan s_shortest = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Deletes the leases of removed nodes once they have expired. Otherwise the store would keep one for every node that ever existed.
    /// </summary>
    public async Task DeleteLeasesAsync(CancellationToken cancellationToken)
    {
        foreach (var (lease, liveness, record) in leases.Look())
        {
            if (record is null
                || record.State == NodeLeaseState.Up && liveness != LeaseLiveness.Expired
                || term.Members.Former.GetValueOrDefault(record.Uid) is not { State: MemberState.Removed } former
                || record.Incarnation > former.Incarnation)
                continue;
            if (await store.DeleteLeaseAsync(lease.Name, lease.Version, cancellationToken) is LeaseOutcome.Unknown unknown)
                term.Report($"lease {lease.Name} of a removed node could not be deleted: {unknown.Reason}");
        }
    }

    /// <summary>
    /// Cuts the long leases of nodes short whose agents are not heard of any more. A node that lives has noticed by then, and renews a short one.
    /// </summary>
    /// <returns>When the next one has been silent for long enough.</returns>
    public async Task<TimeSpan?> ShortenLeasesAsync(CancellationToken cancellationToken)
    {
        TimeSpan? next = null;
        if (heard is not { IsListening: true })
            return next;
        var allowed = term.Settings.LeaseDuration > ReachableAgents.SilenceAllowed ? term.Settings.LeaseDuration : ReachableAgents.SilenceAllowed;
        foreach (var (lease, liveness, record) in leases.Look())
        {
            if (lease.Duration <= term.Settings.LeaseDuration || liveness == LeaseLiveness.Expired
                || record is not { State: NodeLeaseState.Up } || record.Node == self
                || heard.SilenceOf(record.Node) is not { } silence)
                continue;
            if (silence < allowed)
                next = Sooner(next, allowed - silence);
            // After a conflict the lease is another one, and is looked at again.
            else if (await store.PutLeaseAsync(lease.Name, (record with { IsSilent = true }).Encode(), s_shortest, lease.Version, cancellationToken)
                is LeaseOutcome.Unknown)
                next = Sooner(next, RetryAfter);
        }
        return next;
    }
}
