using System.Collections.Immutable;
using Fabric.Messages;
using static Fabric.VirtualIps.ClusterAddresses;

namespace Fabric.VirtualIps;

/// <summary>Finds addresses without a search through all of them, because thousands of Services may ask at once.</summary>
/// <param name="Taken">All that are held or rest.</param>
/// <param name="Holders">What each holder's uid has of each family: false is IPv4, true IPv6.</param>
/// <param name="Shared">Those that are held, by the key under which they are shared.</param>
/// <param name="Former">Those that rest, by who had them last, whatever its uid.</param>
/// <param name="ByAge">Those that rest, the longest first.</param>
internal sealed record AddressIndex(
    ImmutableSortedSet<IpAddress> Taken,
    ImmutableDictionary<(string Uid, bool IsV6), IpAddress> Holders,
    AddressLookup<string> Shared,
    ImmutableSortedSet<IpAddress> Resting,
    AddressLookup<AddressOwner> Former,
    ImmutableSortedSet<(DateTimeOffset Since, IpAddress Address)> ByAge)
{
    private static readonly AddressIndex s_empty = new([], [], new([]), [], new([]), []);

    public static AddressIndex Of(State state) => state.Held.Keys.Concat(state.Resting.Keys).Aggregate(s_empty, (index, a) => index.With(state, a));

    /// <summary>The state after an event with its index, made from that of the state before.</summary>
    public static State Follow(State before, State after, ImmutableArray<IpAddress> changed) =>
        after with { Index = changed.Aggregate(before.Index, (index, a) => index.Without(before, a).With(after, a)) };

    public IEnumerable<IpAddress> FormerOf(AddressOwner holder) => Former[Named(holder)];

    /// <param name="ranges">They do not overlap.</param>
    public (int Used, int Resting) Count(IEnumerable<AddressRange> ranges) => ranges.Aggregate((Used: 0, Resting: 0), (sum, range) =>
        (sum.Used + CountIn(Taken, range) - CountIn(Resting, range), sum.Resting + CountIn(Resting, range)));

    /// <summary>The first address of a range that is neither assigned nor in quarantine.</summary>
    public IpAddress? LowestFree(AddressRange range)
    {
        var first = Taken.IndexOf(range.First);
        if (first < 0)
            return range.First;
        // Up to the first gap, each address stands as far behind the first one as its number says.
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

    private AddressIndex With(State state, IpAddress address) => state.Resting.TryGetValue(address, out var rest)
        ? this with
        {
            Taken = Taken.Add(address), Resting = Resting.Add(address), Former = Former.Add(Named(rest.Holder), address),
            ByAge = ByAge.Add((rest.Since, address)),
        }
        : state.Held.GetValueOrDefault(address, []).Aggregate(this, (index, use) => index with
        {
            Taken = index.Taken.Add(address), Holders = index.Holders.SetItem((use.Holder.Uid, address.IsV6), address),
            Shared = use.Sharing is { } sharing ? index.Shared.Add(sharing.Key, address) : index.Shared,
        });

    private AddressIndex Without(State state, IpAddress address) => state.Resting.TryGetValue(address, out var rest)
        ? this with
        {
            Taken = Taken.Remove(address), Resting = Resting.Remove(address), Former = Former.Remove(Named(rest.Holder), address),
            ByAge = ByAge.Remove((rest.Since, address)),
        }
        : state.Held.GetValueOrDefault(address, []).Aggregate(this, (index, use) => index with
        {
            Taken = index.Taken.Remove(address), Holders = index.Holders.Remove((use.Holder.Uid, address.IsV6)),
            Shared = use.Sharing is { } sharing ? index.Shared.Remove(sharing.Key, address) : index.Shared,
        });

    private static AddressOwner Named(AddressOwner holder) => holder with { Uid = "" };

    private static int CountIn(ImmutableSortedSet<IpAddress> addresses, AddressRange range)
    {
        // Of one that is missing, IndexOf gives the complement of the place that it would have.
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
