using System.Collections.Immutable;
using Fabric.Messages;
using static Fabric.VirtualIps.ClusterAddresses;

namespace Fabric.VirtualIps;

/// <summary>Finds addresses without a search through all of them, because thousands of Services may ask at once.</summary>
/// <param name="Taken">All allocated and quarantined addresses.</param>
/// <param name="Holders">The address of each owner uid and family: false is IPv4, true IPv6.</param>
/// <param name="Shared">The allocated addresses, by sharing key.</param>
/// <param name="Former">The quarantined addresses, by their last owner, ignoring its uid.</param>
/// <param name="ByAge">The quarantined addresses, oldest first.</param>
internal sealed record AddressIndex(
    ImmutableSortedSet<IpAddress> Taken,
    ImmutableDictionary<(string Uid, bool IsV6), IpAddress> Holders,
    AddressLookup<string> Shared,
    ImmutableSortedSet<IpAddress> Quarantined,
    AddressLookup<AddressOwner> Former,
    ImmutableSortedSet<(DateTimeOffset Since, IpAddress Address)> ByAge)
{
    private static readonly AddressIndex s_empty = new([], [], new([]), [], new([]), []);

    public static AddressIndex Of(State state) => state.Held.Keys.Concat(state.Quarantined.Keys).Aggregate(s_empty, (index, a) => index.With(state, a));

    /// <summary>The state after an event, with an index derived from the previous state's.</summary>
    public static State Follow(State before, State after, ImmutableArray<IpAddress> changed) =>
        after with { Index = changed.Aggregate(before.Index, (index, a) => index.Without(before, a).With(after, a)) };

    public IEnumerable<IpAddress> FormerOf(AddressOwner holder) => Former[WithoutUid(holder)];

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
        var (taken, most) = (1, (int)UInt128.Min(range.Size, (UInt128)(Taken.Count - first)));
        while (taken < most)
        {
            var middle = taken + (most - taken + 1) / 2;
            if (Taken[first + middle - 1] == range.First.Plus((UInt128)(middle - 1)))
                taken = middle;
            else
                most = middle - 1;
        }
        return (UInt128)taken < range.Size ? range.First.Plus((UInt128)taken) : null;
    }

    private AddressIndex With(State state, IpAddress address) => state.Quarantined.TryGetValue(address, out var quarantine)
        ? this with
        {
            Taken = Taken.Add(address), Quarantined = Quarantined.Add(address), Former = Former.Add(WithoutUid(quarantine.Holder), address),
            ByAge = ByAge.Add((quarantine.Since, address)),
        }
        : state.Held.GetValueOrDefault(address, []).Aggregate(this, (index, use) => index with
        {
            Taken = index.Taken.Add(address), Holders = index.Holders.SetItem((use.Holder.Uid, address.IsV6), address),
            Shared = use.Sharing is { } sharing ? index.Shared.Add(sharing.Key, address) : index.Shared,
        });

    private AddressIndex Without(State state, IpAddress address) => state.Quarantined.TryGetValue(address, out var quarantine)
        ? this with
        {
            Taken = Taken.Remove(address), Quarantined = Quarantined.Remove(address), Former = Former.Remove(WithoutUid(quarantine.Holder), address),
            ByAge = ByAge.Remove((quarantine.Since, address)),
        }
        : state.Held.GetValueOrDefault(address, []).Aggregate(this, (index, use) => index with
        {
            Taken = index.Taken.Remove(address), Holders = index.Holders.Remove((use.Holder.Uid, address.IsV6)),
            Shared = use.Sharing is { } sharing ? index.Shared.Remove(sharing.Key, address) : index.Shared,
        });

    private static AddressOwner WithoutUid(AddressOwner holder) => holder with { Uid = "" };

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
        new(this[key].Remove(address) is { IsEmpty: false } left ? all.SetItem(key, left) : all.Remove(key));
}
