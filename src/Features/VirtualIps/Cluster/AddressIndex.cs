using System.Collections.Immutable;
using Fabric.Messages;
using static Fabric.VirtualIps.ClusterAddresses;

namespace Fabric.VirtualIps;

/// <summary>Indexes allocated and quarantined (recently released) virtual IPs, because thousands of Services may request one at once.</summary>
/// <param name="Taken">All allocated and quarantined addresses.</param>
/// <param name="ByOwner">The address of each owner uid and family: false is IPv4, true IPv6.</param>
/// <param name="BySharingKey">The allocated addresses, by sharing key.</param>
/// <param name="ByFormerOwner">The quarantined addresses, by their last owner, ignoring its uid.</param>
/// <param name="ByAge">The quarantined addresses, oldest first.</param>
internal sealed record AddressIndex(
    ImmutableSortedSet<IpAddress> Taken,
    ImmutableDictionary<(string Uid, bool IsV6), IpAddress> ByOwner,
    AddressLookup<string> BySharingKey,
    ImmutableSortedSet<IpAddress> Quarantined,
    AddressLookup<AddressOwner> ByFormerOwner,
    ImmutableSortedSet<(DateTimeOffset Since, IpAddress Address)> ByAge)
{
    private static readonly AddressIndex s_empty = new([], [], new([]), [], new([]), []);

    public static AddressIndex Of(State state) => state.Allocations.Keys.Concat(state.Quarantined.Keys).Aggregate(s_empty, (index, a) => index.Add(state, a));

    /// <summary>The state after an event, with an index derived from the previous state's.</summary>
    public static State Reindex(State before, State after, ImmutableArray<IpAddress> changed) =>
        after with { Index = changed.Aggregate(before.Index, (index, a) => index.Remove(before, a).Add(after, a)) };

    public IEnumerable<IpAddress> QuarantinedFor(AddressOwner owner) => ByFormerOwner[WithoutUid(owner)];

    /// <param name="ranges">They do not overlap.</param>
    public (int Used, int Quarantined) Count(IEnumerable<AddressRange> ranges) => ranges.Aggregate((Used: 0, Quarantined: 0), (sum, range) =>
        (sum.Used + CountIn(Taken, range) - CountIn(Quarantined, range), sum.Quarantined + CountIn(Quarantined, range)));

    /// <summary>The first address of a range that is neither assigned nor in quarantine.</summary>
    public IpAddress? LowestFree(AddressRange range)
    {
        var first = Taken.IndexOf(range.First);
        if (first < 0)
            return range.First;
        // Up to the first gap, each address's offset from the first one equals its offset in the set.
        var (low, high) = (1, (int)UInt128.Min(range.Size, (UInt128)(Taken.Count - first)));
        while (low < high)
        {
            var middle = low + (high - low + 1) / 2;
            if (Taken[first + middle - 1] == range.First.Plus((UInt128)(middle - 1)))
                low = middle;
            else
                high = middle - 1;
        }
        return (UInt128)low < range.Size ? range.First.Plus((UInt128)low) : null;
    }

    private AddressIndex Add(State state, IpAddress address) => state.Quarantined.TryGetValue(address, out var quarantine)
        ? this with
        {
            Taken = Taken.Add(address), Quarantined = Quarantined.Add(address), ByFormerOwner = ByFormerOwner.Add(WithoutUid(quarantine.Owner), address),
            ByAge = ByAge.Add((quarantine.Since, address)),
        }
        : state.Allocations.GetValueOrDefault(address, []).Aggregate(this, (index, allocation) => index with
        {
            Taken = index.Taken.Add(address), ByOwner = index.ByOwner.SetItem((allocation.Owner.Uid, address.IsV6), address),
            BySharingKey = allocation.Sharing is { } sharing ? index.BySharingKey.Add(sharing.Key, address) : index.BySharingKey,
        });

    private AddressIndex Remove(State state, IpAddress address) => state.Quarantined.TryGetValue(address, out var quarantine)
        ? this with
        {
            Taken = Taken.Remove(address), Quarantined = Quarantined.Remove(address),
            ByFormerOwner = ByFormerOwner.Remove(WithoutUid(quarantine.Owner), address),
            ByAge = ByAge.Remove((quarantine.Since, address)),
        }
        : state.Allocations.GetValueOrDefault(address, []).Aggregate(this, (index, allocation) => index with
        {
            Taken = index.Taken.Remove(address), ByOwner = index.ByOwner.Remove((allocation.Owner.Uid, address.IsV6)),
            BySharingKey = allocation.Sharing is { } sharing ? index.BySharingKey.Remove(sharing.Key, address) : index.BySharingKey,
        });

    private static AddressOwner WithoutUid(AddressOwner owner) => owner with { Uid = "" };

    private static int CountIn(ImmutableSortedSet<IpAddress> addresses, AddressRange range)
    {
        // For a missing address, IndexOf returns the complement of its insertion index.
        var (first, last) = (addresses.IndexOf(range.First), addresses.IndexOf(range.Last));
        return (last < 0 ? ~last : last + 1) - (first < 0 ? ~first : first);
    }
}

/// <summary>Several addresses for a key, the lowest first.</summary>
internal sealed class AddressLookup<TKey>(ImmutableDictionary<TKey, ImmutableSortedSet<IpAddress>> all)
    where TKey : notnull
{
    public ImmutableSortedSet<IpAddress> this[TKey key] => all.GetValueOrDefault(key, []);

    public AddressLookup<TKey> Add(TKey key, IpAddress address) => new(all.SetItem(key, this[key].Add(address)));

    public AddressLookup<TKey> Remove(TKey key, IpAddress address) =>
        new(this[key].Remove(address) is { IsEmpty: false } remaining ? all.SetItem(key, remaining) : all.Remove(key));
}
