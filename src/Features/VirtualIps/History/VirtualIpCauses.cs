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
        if (state.Held.TryGetValue(address, out var uses))
        {
            var assignments = await PastStreams.ReadAsync(history.Journal, VirtualIpStreams.AddressAssignments, moment.Ordering, cancellationToken);
            var where = assignments?.State.Places.GetValueOrDefault(address) is not { } place ? "; its announcing node is not known"
                : place.Node is { } node ? $", and node {node} announces it: {place.Reason}" : $", and no node announces it: {place.Reason}";
            foreach (var use in uses)
                found.Add(new AddressFinding($"{address} belongs to {use.Holder}{where}",
                    await ChainAsync(address, use.Pool, use.Holder, moment, cancellationToken)));
        }
        else if (state.Quarantined.TryGetValue(address, out var quarantine))
        {
            found.Add(new AddressFinding($"{address} of address pool {quarantine.Pool} is quarantined: {quarantine.Holder} had it last",
                await ChainAsync(address, quarantine.Pool, quarantine.Holder, moment, cancellationToken)));
        }
        else if (state.Pools.FirstOrDefault(p => p.Value.Any(r => r.Contains(address))).Key is { } pool)
        {
            found.Add(new AddressFinding($"{address} is free: address pool {pool} can assign it",
                await ChainAsync(address, pool, null, moment, cancellationToken)));
        }
        return found.ToImmutable();
    }

    /// <summary>The newest event of each kind about the address, ordered from effect to cause.</summary>
    /// <param name="holder">Null: the address is free and has no recorded owner.</param>
    private async Task<CauseChain> ChainAsync(
        IpAddress address, string pool, AddressOwner? holder, Moment moment, CancellationToken cancellationToken)
    {
        var placed = holder is null ? null : await LastAsync(AddressAssignments.PersistenceKind, moment.Ordering, e => e switch
        {
            AssignmentEvent.AddressesAssigned x when x.Addresses.FirstOrDefault(a => a.Address == address) is { } to =>
                (x with { Addresses = [to] }).Describe(),
            AssignmentEvent.AddressesLeft x when x.Addresses.Contains(address) => new AssignmentEvent.AddressesLeft([address]).Describe(),
            _ => null,
        }, cancellationToken);
        var given = holder is null ? null : await LastAsync(ClusterAddresses.PersistenceKind, moment.Ordering, e => e switch
        {
            ClusterAddressEvent.AddressGiven x when x.Address == address && x.Holder.Uid == holder.Uid => x.Describe(),
            ClusterAddressEvent.AddressReturned x when x.Address == address && x.Holder.Uid == holder.Uid => x.Describe(),
            _ => null,
        }, cancellationToken);
        var offered = await LastAsync(ClusterAddresses.PersistenceKind, given?.Ordering ?? moment.Ordering,
            e => e is ClusterAddressEvent.AddressPoolSet x && x.Pool == pool ? x.Describe() : null, cancellationToken);
        return new CauseChain([.. new[] { placed, given, offered }.OfType<CauseLink>()],
            offered is null ? "the journal no longer has the events that led to it" : null);
    }

    /// <param name="describe">Returns null for events that do not match.</param>
    private async Task<CauseLink?> LastAsync(string kind, long through, Func<IEvent, string?> describe, CancellationToken cancellationToken)
    {
        foreach (var stream in await history.StreamsAsync($"{ClusterObserver.PersistenceKind}/{kind}/", cancellationToken))
        {
            await foreach (var e in history.ReadBackwardAsync(stream, through, cancellationToken))
            {
                if (e.Event is ClusterEventObserved copy
                    && ClusterEvents.Catalog.TryDecode(copy.Manifest, JsonMarshal.GetRawUtf8Value(copy.Payload), out var known)
                    && describe(known) is { } text)
                    return CauseLink.Of(e) with { Text = text };
            }
        }
        return null;
    }
}
