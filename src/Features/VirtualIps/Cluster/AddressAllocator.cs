using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.VirtualIps.ClusterAddresses;

namespace Fabric.VirtualIps;

/// <summary>Decides which address an owner gets, or why it gets none.</summary>
internal static class AddressAllocator
{
    public static Decision Give(State state, Command.Give give, DateTimeOffset at)
    {
        var had = state.Find(give.Holder.Uid, give.IsV6);
        if (had is var (address, use) && (give.Wished is null || give.Wished == address))
        {
            var mustYield = MustYield(state, address, give);
            if (use.Sharing == give.Sharing && !mustYield)
                return Decision.AcceptAndReply(new Reply.Given(address));
            return !mustYield && OthersAt(state, address, give.Holder.Uid).All(u => CanShare(u, give))
                ? Decision.AcceptAndReply(new Reply.Given(address), new ClusterAddressEvent.AddressGiven(address, use.Pool, use.Holder, at, give.Sharing))
                : Decision.AcceptAndReply(new Reply.Given(null), new ClusterAddressEvent.AddressReturned(
                    address, use.Holder, $"{Names(state, address, give.Holder.Uid)} has it too, and they can't share it any more", at));
        }
        if ((give.Wished is { } requested ? Refusal(state, give, requested) : null) is { } refusal)
            return new Decision.Rejected(refusal);
        if ((give.Wished ?? Choose(state, give)) is not { } chosen)
            return Decision.Reject(RejectionCode.PoolExhausted, Shortage(state, give));
        var given = new ClusterAddressEvent.AddressGiven(chosen, PoolOf(state, give, chosen)!, give.Holder, at, give.Sharing);
        return had is var (old, former)
            ? Decision.AcceptAndReply(new Reply.Given(chosen),
                new ClusterAddressEvent.AddressReturned(old, former.Holder, $"{give.Holder} asks for {chosen} instead", at), given)
            : Decision.AcceptAndReply(new Reply.Given(chosen), given);
    }

    private static Rejection? Refusal(State state, Command.Give give, IpAddress requested)
    {
        if (PoolOf(state, give, requested) is null)
            return new Rejection(RejectionCode.AddressOutside, $"{requested} is in no matching address pool ({Pools(state, give)})");
        if (PublisherOf(state, give, requested) is { } publisher)
            return new Rejection(RejectionCode.AddressHeld, $"{requested} is in use by {publisher}");
        if (IsAvailable(state, requested, give))
            return null;
        var inUse = $"{requested} is in use by {Names(state, requested, give.Holder.Uid)}";
        if (give.Sharing is null)
            return new Rejection(RejectionCode.AddressHeld, inUse);
        return new Rejection(RejectionCode.AddressHeld, OthersAt(state, requested, give.Holder.Uid).All(u => CanShare(u, give))
            ? $"{inUse}: with externalTrafficPolicy Local, only Services with the same namespace and selector share an address"
            : $"{inUse}, which does not share it by the same key, or has one of its ports");
    }

    private static IpAddress? Choose(State state, Command.Give give)
    {
        if (give.Known is { } known && PoolOf(state, give, known) is not null && IsAvailable(state, known, give))
            return known;
        if (give.Sharing is { } sharing && Find(state.Index.Shared[sharing.Key].Where(a => IsAvailable(state, a, give))) is { } shared)
            return shared;
        // An object that is deleted and recreated gets its address back.
        if (Find(state.Index.FormerOf(give.Holder)) is { } former)
            return former;
        foreach (var range in RangesFor(state, give))
        {
            if (LowestFree(state, give, range) is { } free)
                return free;
        }
        return state.Index.Count(RangesFor(state, give)).Quarantined == 0 ? null : Find(state.Index.ByAge.Select(r => r.Address));

        IpAddress? Find(IEnumerable<IpAddress> addresses) => addresses
            .Where(a => a.IsV6 == give.IsV6 && PoolOf(state, give, a) is not null && PublisherOf(state, give, a) is null)
            .Select(a => (IpAddress?)a).FirstOrDefault();
    }

    private static IpAddress? LowestFree(State state, Command.Give give, AddressRange range)
    {
        var free = state.Index.LowestFree(range);
        while (free is { } address && PublisherOf(state, give, address) is not null)
            free = address == range.Last ? null : state.Index.LowestFree(new AddressRange(address.Plus(1), range.Last));
        return free;
    }

    /// <summary>The other object whose status has an address that Fabric has not assigned; null if there is none.</summary>
    private static AddressOwner? PublisherOf(State state, Command.Give give, IpAddress address) =>
        address == give.Known || state.Held.ContainsKey(address) ? null : give.Published.GetValueOrDefault(address);

    /// <summary>
    /// Whether an owner must release an address that it shares with an incompatible owner. The policy Local restricts the nodes, so the owner with that policy
    /// releases it; if both have it, the later one does.
    /// </summary>
    private static bool MustYield(State state, IpAddress address, Command.Give give)
    {
        var earlier = state.Held[address].TakeWhile(u => u.Holder.Uid != give.Holder.Uid);
        return give.IsLocal && state.Held[address].Any(u => give.Incompatible.TryGetValue(u.Holder.Uid, out var isLocal) && (!isLocal || earlier.Contains(u)));
    }

    private static bool CanShare(Use other, Command.Give give) => give.Sharing is { } sharing && other.Sharing?.Admits(sharing) == true;

    /// <summary>Whether the address is free, or its current owners can share it with this owner.</summary>
    private static bool IsAvailable(State state, IpAddress address, Command.Give give) => OthersAt(state, address, give.Holder.Uid)
        .All(u => CanShare(u, give) && !give.Incompatible.ContainsKey(u.Holder.Uid));

    private static string? PoolOf(State state, Command.Give give, IpAddress address) =>
        give.Pools.FirstOrDefault(p => state.Pools.GetValueOrDefault(p, []).Any(r => r.Contains(address)));

    private static IEnumerable<AddressRange> RangesFor(State state, Command.Give give) =>
        give.Pools.SelectMany(p => state.Pools.GetValueOrDefault(p, [])).Where(r => r.IsV6 == give.IsV6);

    private static string Shortage(State state, Command.Give give)
    {
        var ranges = RangesFor(state, give).ToImmutableArray();
        return !give.Pools.Any(state.Pools.ContainsKey)
            ? $"no address pool matches it ({(state.Pools.IsEmpty ? "there is none" : $"there are {string.Join(", ", state.Pools.Keys)}")})"
            : ranges.IsEmpty
            ? $"no matching address pool has {(give.IsV6 ? "IPv6" : "IPv4")} addresses ({Pools(state, give)})"
            : string.Create(CultureInfo.InvariantCulture, $"all {state.Count(ranges).Used} {ranges[0].First.Family} addresses for it are in use ({Pools(state, give)})");
    }

    private static string Pools(State state, Command.Give give) => string.Join(
        "; ", give.Pools.Where(state.Pools.ContainsKey).Select(p => $"{p}: {string.Join(", ", state.Pools[p])}").DefaultIfEmpty("there is none"));

    private static string Names(State state, IpAddress address, string without) =>
        string.Join(", ", OthersAt(state, address, without).Select(u => u.Holder));
}
