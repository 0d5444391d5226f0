using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The cluster's virtual IPs, their owners, and the nodes that announce them.</summary>
public static class VirtualIpResults
{
    /// <param name="assignments">The node that announces each address; null if that is not known.</param>
    /// <param name="cluster">The cluster store's status; null in a result for a past time.</param>
    public static AddressesResult Addresses(
        TimestampedState at, ClusterAddresses.State addresses, AddressAssignments.State? assignments,
        ClusterStoreInfo? cluster = null) => new(at.At, at.Node, cluster,
        [
            .. addresses.Pools.Select(p => (p.Key, p.Value, Count: addresses.Count(p.Value)))
                .Select(p => new ClusterPoolEntry(p.Key, p.Value, p.Count.Used, p.Count.Quarantined, p.Count.Free)),
        ],
        [
            .. addresses.Allocations.SelectMany(h => h.Value.Select(u =>
                    new ClusterAddressEntry(h.Key, u.Pool, "used", u.Owner, u.Since, ToEntry(assignments?.ByAddress.GetValueOrDefault(h.Key)))))
                .Concat(addresses.Quarantined.Select(r => new ClusterAddressEntry(r.Key, r.Value.Pool, "resting", r.Value.Owner, r.Value.Since, null)))
                .OrderBy(e => e.Address),
        ],
        assignments is null ? null : Nodes(assignments), at.AsOf);

    private static AssignmentEntry? ToEntry(AddressAssignments.Assignment? assignment) =>
        assignment is null ? null : new AssignmentEntry(assignment.Node, assignment.Reason, assignment.Since, assignment.Candidates);

    private static ImmutableArray<AddressNodeEntry> Nodes(AddressAssignments.State assignments)
    {
        var counts = assignments.ByAddress.Values.Select(p => p.Node).OfType<NodeName>().CountBy(n => n).ToDictionary();
        return
        [
            .. assignments.Nodes.Select(n => assignments.Failed.TryGetValue(n, out var failure)
                    ? new AddressNodeEntry(n, "failed", 0, failure.Reason, failure.Since)
                    : new AddressNodeEntry(n, "ready", counts.GetValueOrDefault(n), null, null))
                .Concat(assignments.Ineligible.Select(b => new AddressNodeEntry(b.Key, "barred", 0, b.Value, null)))
                .OrderBy(n => n.Node),
        ];
    }

    /// <exception cref="HistoryException">The journal does not record the address owners at that moment.</exception>
    public static async Task<AddressesResult> AddressesAsync(this HistoricalResults results, CancellationToken cancellationToken)
    {
        var addresses = await PastStreams.ReadAsync(results.History.Journal, VirtualIpStreams.Addresses, results.Snapshot.State.Ordering, cancellationToken)
            ?? throw new HistoryException(
                $"the journal at {results.History.Path} has no record of the virtual IPs' owners at #{results.Snapshot.State.Ordering}: "
                + "this node had not received it yet, or retention has dropped it; fabric events --kind observed shows what is left");
        var assignments =
            await PastStreams.ReadAsync(results.History.Journal, VirtualIpStreams.AddressAssignments, results.Snapshot.State.Ordering, cancellationToken);
        var asOf = results.Snapshot.AsOf is { StoppedAt: null } complete
            ? complete with { StoppedAt = addresses.StopReason ?? assignments?.StopReason }
            : results.Snapshot.AsOf;
        return Addresses(results.Snapshot with { AsOf = asOf }, addresses.State, assignments?.State);
    }
}
