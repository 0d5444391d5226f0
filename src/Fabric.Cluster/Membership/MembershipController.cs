using System.Collections.Immutable;
using Fabric.Actors;
using static Fabric.Cluster.LeaderTerm;

namespace Fabric.Cluster;

/// <summary>Runs on the leader: derives cluster membership from the nodes' leases, removes dead or deleted nodes, and finalizes upgrades.</summary>
internal sealed class MembershipController(LeaderTerm term, SingletonLeaseRecord self, NodeLeases nodeLeases)
{
    // The retry delay after a failed Kubernetes request. The other reconciliation steps do not wait for it.
    private TimeSpan? _apiRetryDelay;

    // The event format version that all members can read, and the monotonic time at which this leader first saw it.
    private (CommonFormatLevel Level, long Since)? _commonLevel;

    /// <summary>The time until a removal may be due without any further change.</summary>
    public TimeSpan? NextRemoval => MinDelay(_apiRetryDelay, term.Settings.RemovalAfter is { } after ? term.Unresponsive.FindTimedOut(after).Next : null);

    /// <returns>Null if the members are up to date; else when to try again.</returns>
    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken) =>
        term.RetryIfFailed(await term.Entities.Membership.AskAsync(
            new Membership.Command.RecordLeader(new NodeRef(self.Node, self.Uid), self.Incarnation), cancellationToken))
        ?? await ObserveAsync(cancellationToken)
        ?? await RemoveUnresponsiveAsync(cancellationToken)
        ?? await RemoveDeletedAsync(cancellationToken);

    /// <summary>Finalizes an upgrade once all members have run the release for long enough. An unreachable member delays it.</summary>
    /// <remarks>
    /// The wait is measured in wall-clock time, because the leader may change during it. If an earlier leader's clock was ahead, this leader's monotonic
    /// time is used instead.
    /// </remarks>
    /// <returns>The time until finalization is due; null if there is nothing to wait for.</returns>
    public async Task<TimeSpan?> FinalizeUpgradeAsync(CancellationToken cancellationToken)
    {
        var members = term.Members;
        if (term.Settings.FinalizeAfter is not { } after || members.CommonLevel is not { } common || common.Level <= members.EventLevel)
            return null;
        if (_commonLevel?.Level != common)
            _commonLevel = (common, term.Time.GetTimestamp());
        var (wallElapsed, termElapsed) = (term.Time.GetUtcNow() - common.Since, term.Time.GetElapsedTime(_commonLevel.Value.Since));
        if (after - (wallElapsed > termElapsed ? wallElapsed : termElapsed) is var left && left > TimeSpan.Zero)
            return left;
        // An unreachable member may come back with the previous release.
        if (members.UpgradeBlockers(common.Level).Any())
            return null;
        var reason = $"all nodes have run its release for {after.TotalHours:0.##} h";
        var finalize = new Membership.Command.FinalizeUpgrade(self.Node, common.Level, reason);
        return term.RetryIfFailed(await term.Entities.Membership.AskAsync(finalize, cancellationToken));
    }

    private async Task<TimeSpan?> ObserveAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var leases = ImmutableArray.CreateBuilder<LeaseObservation>();
            foreach (var (lease, liveness, record) in nodeLeases.Snapshot())
            {
                if (record is not null && NodeLeaseRecord.LeaseName(record.Node) == lease.Name)
                {
                    leases.Add(new LeaseObservation(record, liveness));
                    ReportOutdated(leases[^1]);
                }
                else
                    term.ReportFault($"this release can't parse lease {lease.Name}; check which release its node runs");
            }
            term.Interfaces = new ClusterInterfaces(leases);
            term.HostPorts = leases.Where(l => l.Lease.HostPorts?.Length <= NodeLeaseRecord.MaxHostPorts)
                .ToDictionary(l => l.Lease.Node, l => l.Lease.HostPorts);
            term.Counters = leases.Where(l => l.Lease.Counters is not null).SelectMany(l => l.Lease.Counters!, (l, counter) => (l.Lease.Node, counter))
                .ToLookup(entry => entry.counter.Key, entry => (entry.Node, entry.counter.Value), StringComparer.Ordinal);
            switch (await term.Entities.Membership.AskAsync(new Membership.Command.Observe(leases.ToImmutable()), cancellationToken))
            {
                case AskResult.Replied { Reply: Membership.Reply.Observed { Complete: true } }:
                    return null;
                case AskResult.Replied:
                    break;
                case var other:
                    return term.ReportAndRequeue(other);
            }
        }
    }

    /// <summary>Reports an agent that can't join, because it can't read the cluster's event format.</summary>
    private void ReportOutdated(LeaseObservation observation)
    {
        if (observation is { Liveness: not LeaseLiveness.Expired, Lease: { State: NodeLeaseState.Up } lease }
            && lease.EventLevel < term.Members.EventLevel)
            term.ReportFault($"node {lease.Node} is rejected: {ClusterUpgrade.OutdatedAgentMessage(lease.Version)}");
    }

    private async Task<TimeSpan?> RemoveUnresponsiveAsync(CancellationToken cancellationToken)
    {
        if (term.Settings.RemovalAfter is not { } after)
            return null;
        term.Unresponsive.Update(term.Members);
        while (term.Unresponsive.FindTimedOut(after).Due is { IsEmpty: false } due)
        {
            var remove = new Membership.Command.RemoveUnresponsive(due, $"unresponsive for {after:g} (--removal-after)");
            if (term.RetryIfFailed(await term.Entities.Membership.AskAsync(remove, cancellationToken)) is { } retry)
                return retry;
            term.Unresponsive.Update(term.Members);
        }
        return null;
    }

    /// <summary>Removes the members whose Node object was deleted. An agent outside Kubernetes has no such object, and remains a member.</summary>
    private async Task<TimeSpan?> RemoveDeletedAsync(CancellationToken cancellationToken)
    {
        if (term.Nodes?.Snapshot() is not { } objects)
            return null;
        var present = objects.Values.Select(o => o.ObjectUid).ToHashSet(StringComparer.Ordinal);
        var state = term.Members;
        var missing = state.Members.Values.Select(m => (m.Node, m.ObjectUid))
            .Concat(state.Former.Values.Where(f => !f.FreesCidrs).Select(f => (f.Node, f.ObjectUid)))
            .Where(m => m.ObjectUid is { } uid && !present.Contains(uid)).Distinct().ToList();
        var deleted = ImmutableSortedSet.CreateBuilder<string>(StringComparer.Ordinal);
        _apiRetryDelay = null;
        foreach (var (node, uid) in missing)
        {
            // The informer may not have the object of a node that has just joined, so confirm the deletion with the API server.
            if (await term.Nodes.IsDeletedAsync(node, uid!, cancellationToken) is not { } isDeleted)
                _apiRetryDelay = RetryAfter;
            else if (isDeleted)
                deleted.Add(uid!);
        }
        while (deleted.Any(NeedsRemoval))
        {
            var remove = new Membership.Command.RemoveDeleted(deleted.ToImmutable(), "its Node object was deleted");
            if (term.RetryIfFailed(await term.Entities.Membership.AskAsync(remove, cancellationToken)) is { } retry)
                return retry;
        }
        return null;
    }

    private bool NeedsRemoval(string objectUid) => term.Members.Members.Values.Any(m => m.ObjectUid == objectUid)
        || term.Members.Former.Values.Any(f => !f.FreesCidrs && f.ObjectUid == objectUid);
}
