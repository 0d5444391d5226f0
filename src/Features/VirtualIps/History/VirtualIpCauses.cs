using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Explains a virtual IP's owner and announcing node, with the chain of causes from the pool to the owner to the node.</summary>
internal sealed class VirtualIpCauses(NodeHistory history)
{
    /// <returns>Empty if the address is in no pool and is neither allocated nor quarantined, or if the journal does not record it.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<ImmutableArray<AddressFinding>> ExplainAsync(IpAddress address, Moment moment, CancellationToken cancellationToken)
    {
        if (await PastStreams.ReadAsync(history.Journal, VirtualIpStreams.Addresses, moment.Ordering, cancellationToken) is not { State: var state })
            return [];
        var found = ImmutableArray.CreateBuilder<AddressFinding>();
        if (state.Allocations.TryGetValue(address, out var allocations))
        {
            var assignments = await PastStreams.ReadAsync(history.Journal, VirtualIpStreams.AddressAssignments, moment.Ordering, cancellationToken);
            var announcer = assignments?.State.ByAddress.GetValueOrDefault(address) is not { } assignment ? "; its announcing node is not known"
                : assignment.Node is { } node ? $", and node {node} announces it: {assignment.Reason}" : $", and no node announces it: {assignment.Reason}";
            foreach (var allocation in allocations)
                found.Add(new AddressFinding($"{address} belongs to {allocation.Owner}{announcer}",
                    await ChainAsync(address, allocation.Pool, allocation.Owner, moment, cancellationToken)));
        }
        else if (state.Quarantined.TryGetValue(address, out var quarantine))
        {
            found.Add(new AddressFinding($"{address} of address pool {quarantine.Pool} is quarantined: {quarantine.Owner} had it last",
                await ChainAsync(address, quarantine.Pool, quarantine.Owner, moment, cancellationToken)));
        }
        else if (state.Pools.FirstOrDefault(p => p.Value.Any(r => r.Contains(address))).Key is { } pool)
        {
            found.Add(new AddressFinding($"{address} is free: address pool {pool} can assign it",
                await ChainAsync(address, pool, null, moment, cancellationToken)));
        }
        return found.ToImmutable();
    }

    /// <summary>The newest event of each kind about the address, ordered from effect to cause.</summary>
    /// <param name="owner">Null: the address is free and has no recorded owner.</param>
    private async Task<CauseChain> ChainAsync(
        IpAddress address, string pool, AddressOwner? owner, Moment moment, CancellationToken cancellationToken)
    {
        var assigned = owner is null ? null : await FindLastAsync(AddressAssignments.PersistenceKind, moment.Ordering, e => e switch
        {
            AssignmentEvent.AddressesAssigned x when x.Addresses.FirstOrDefault(a => a.Address == address) is { } to =>
                (x with { Addresses = [to] }).Describe(),
            AssignmentEvent.AssignmentsRemoved x when x.Addresses.Contains(address) => new AssignmentEvent.AssignmentsRemoved([address]).Describe(),
            _ => null,
        }, cancellationToken);
        var allocated = owner is null ? null : await FindLastAsync(ClusterAddresses.PersistenceKind, moment.Ordering, e => e switch
        {
            ClusterAddressEvent.VirtualIpAllocated x when x.Address == address && x.Owner.Uid == owner.Uid => x.Describe(),
            ClusterAddressEvent.VirtualIpReleased x when x.Address == address && x.Owner.Uid == owner.Uid => x.Describe(),
            _ => null,
        }, cancellationToken);
        var poolSet = await FindLastAsync(ClusterAddresses.PersistenceKind, allocated?.Ordering ?? moment.Ordering,
            e => e is ClusterAddressEvent.AddressPoolSet x && x.Pool == pool ? x.Describe() : null, cancellationToken);
        return new CauseChain([.. new[] { assigned, allocated, poolSet }.OfType<CauseLink>()],
            poolSet is null ? "the journal no longer has the events that led to it" : null);
    }

    /// <param name="describe">Returns null for events that do not match.</param>
    private async Task<CauseLink?> FindLastAsync(string kind, long through, Func<IEvent, string?> describe, CancellationToken cancellationToken)
    {
        foreach (var stream in await history.ListStreamsAsync($"{ClusterObserver.PersistenceKind}/{kind}/", cancellationToken))
        {
            await foreach (var e in history.ReadBackwardAsync(stream, through, cancellationToken))
            {
                if (e.Event is ClusterEventObserved copy
                    && ClusterEvents.Catalog.TryDecode(copy.Manifest, JsonMarshal.GetRawUtf8Value(copy.Payload), out var decoded)
                    && describe(decoded) is { } text)
                    return CauseLink.Of(e) with { Text = text };
            }
        }
        return null;
    }
}
