using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The cluster's virtual IPs, their owners, and the nodes that announce them.</summary>
public static class VirtualIpAnswers
{
    /// <param name="assignments">Null: not known.</param>
    /// <param name="cluster">Null for the past.</param>
    public static AddressesAnswer Addresses(
        StateAt at, ClusterAddresses.State addresses, AddressAssignments.State? assignments, ClusterAnswer? cluster = null) => new(at.At, at.Node, cluster,
        [
            .. addresses.Pools.Select(p => (p.Key, p.Value, Count: addresses.Count(p.Value)))
                .Select(p => new ClusterPoolEntry(p.Key, p.Value, p.Count.Used, p.Count.Quarantined, p.Count.Free)),
        ],
        [
            .. addresses.Held.SelectMany(h => h.Value.Select(u =>
                    new ClusterAddressEntry(h.Key, u.Pool, "used", u.Holder, u.Since, Place(assignments?.Places.GetValueOrDefault(h.Key)))))
                .Concat(addresses.Quarantined.Select(r => new ClusterAddressEntry(r.Key, r.Value.Pool, "resting", r.Value.Holder, r.Value.Since, null)))
                .OrderBy(e => e.Address),
        ],
        assignments is null ? null : Nodes(assignments), at.AsOf);

    private static AssignmentEntry? Place(AddressAssignments.Assignment? place) =>
        place is null ? null : new AssignmentEntry(place.Node, place.Reason, place.Since, place.Among);

    private static ImmutableArray<AddressNodeEntry> Nodes(AddressAssignments.State assignments)
    {
        var held = assignments.Places.Values.Select(p => p.Node).OfType<NodeName>().CountBy(n => n).ToDictionary();
        return
        [
            .. assignments.Nodes.Select(n => assignments.Failed.TryGetValue(n, out var failure)
                    ? new AddressNodeEntry(n, "failed", 0, failure.Reason, failure.Since)
                    : new AddressNodeEntry(n, "ready", held.GetValueOrDefault(n), null, null))
                .Concat(assignments.Barred.Select(b => new AddressNodeEntry(b.Key, "barred", 0, b.Value, null)))
                .OrderBy(n => n.Node),
        ];
    }

    /// <exception cref="HistoryException">The journal does not record the address owners at that moment.</exception>
    public static async Task<AddressesAnswer> AddressesAsync(this PastAnswers answers, CancellationToken cancellationToken)
    {
        var addresses = await PastStreams.ReadAsync(answers.History.Journal, VirtualIpStreams.Addresses, answers.At.State.Ordering, cancellationToken)
            ?? throw new HistoryException($"the journal at {answers.History.Path} has no record of the virtual IPs' owners at #{answers.At.State.Ordering}: "
                + "this node had not received it yet, or retention has dropped it; fabric events --kind observed shows what is left");
        var assignments =
            await PastStreams.ReadAsync(answers.History.Journal, VirtualIpStreams.AddressAssignments, answers.At.State.Ordering, cancellationToken);
        var asOf = answers.At.AsOf is { StoppedAt: null } whole ? whole with { StoppedAt = addresses.StoppedAt ?? assignments?.StoppedAt } : answers.At.AsOf;
        return Addresses(answers.At with { AsOf = asOf }, addresses.State, assignments?.State);
    }
}
