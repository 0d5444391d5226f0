using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.VirtualIps.ClusterAddresses;

namespace Fabric.VirtualIps;

/// <summary>Decides which virtual IP an owner (a Service or another object that claims one) gets, or why it gets none.</summary>
internal static class AddressAllocator
{
    public static Decision Allocate(State state, Command.AllocateIp request, DateTimeOffset at)
    {
        var current = state.Find(request.Owner.Uid, request.IsV6);
        var wanted = request.Requested ?? RestoredAddress(state, request);
        if (current is var (address, allocation) && (wanted is null || wanted == address))
        {
            var mustRelease = MustRelease(state, address, request);
            if (allocation.Sharing == request.Sharing && !mustRelease)
                return Decision.AcceptAndReply(new Reply.IpAllocated(address));
            return !mustRelease && OtherAllocations(state, address, request.Owner.Uid).All(u => CanShare(u, request))
                ? Decision.AcceptAndReply(new Reply.IpAllocated(address),
                    new ClusterAddressEvent.VirtualIpAllocated(address, allocation.Pool, allocation.Owner, at, request.Sharing))
                : Decision.AcceptAndReply(new Reply.IpAllocated(null), new ClusterAddressEvent.VirtualIpReleased(
                    address, allocation.Owner, $"{OtherOwnerNames(state, address, request.Owner.Uid)} has it too, and they can't share it any more", at));
        }
        if ((request.Requested is { } requested ? CheckRequested(state, request, requested) : null) is { } refusal)
            return new Decision.Rejected(refusal);
        if ((wanted ?? Choose(state, request)) is not { } chosen)
            return Decision.Reject(RejectionCode.PoolExhausted, DescribeExhaustion(state, request));
        if (NeedsProbe(state, request, chosen))
            return Decision.AcceptAndReply(new Reply.ProbeNeeded(chosen));
        var allocated = new ClusterAddressEvent.VirtualIpAllocated(chosen, PoolOf(state, request, chosen)!, request.Owner, at, request.Sharing);
        return current is var (old, former)
            ? Decision.AcceptAndReply(new Reply.IpAllocated(chosen),
                new ClusterAddressEvent.VirtualIpReleased(old, former.Owner, $"{request.Owner} asks for {chosen} instead", at), allocated)
            : Decision.AcceptAndReply(new Reply.IpAllocated(chosen), allocated);
    }

    /// <summary>The address in the owner's status, if it can have it. A restore writes the status last, when the owner may have another.</summary>
    private static IpAddress? RestoredAddress(State state, Command.AllocateIp request)
    {
        if (request.Preferred is not { } published || PoolOf(state, request, published) is null)
            return null;
        // The status still has an address that the owner has just left.
        var isOutdated = state.Quarantined.GetValueOrDefault(published)?.Owner.Uid == request.Owner.Uid;
        return !isOutdated && IsAvailable(state, published, request) ? published : null;
    }

    /// <remarks>A node may still answer for an address that was released, and a former load balancer for the one in the status.</remarks>
    private static bool NeedsProbe(State state, Command.AllocateIp request, IpAddress address) =>
        address != request.Preferred && !state.Index.Taken.Contains(address) && request.Lan.NeedsProbe(address);

    private static Rejection? CheckRequested(State state, Command.AllocateIp request, IpAddress requested)
    {
        if (PoolOf(state, request, requested) is null)
            return new Rejection(RejectionCode.AddressOutOfRange, $"{requested} is in no matching address pool ({DescribePools(state, request)})");
        if (ForeignOwnerOf(state, request, requested) is { } foreignOwner)
            return new Rejection(RejectionCode.AddressInUse, $"{requested} is in use by {foreignOwner}");
        if (IsAvailable(state, requested, request))
            return null;
        var inUse = $"{requested} is in use by {OtherOwnerNames(state, requested, request.Owner.Uid)}";
        if (request.Sharing is null)
            return new Rejection(RejectionCode.AddressInUse, inUse);
        if (OtherAllocations(state, requested, request.Owner.Uid).Any(u => request.Forbidden.Contains(u.Owner.Uid)))
            return new Rejection(RejectionCode.AddressInUse, $"{inUse}: each must list the other's namespace in {CiliumServices.SharingNamespaces[0]}");
        return new Rejection(RejectionCode.AddressInUse, OtherAllocations(state, requested, request.Owner.Uid).All(u => CanShare(u, request))
            ? $"{inUse}: with externalTrafficPolicy Local, only Services with the same namespace and selector share an address"
            : $"{inUse}, whose sharing key differs or whose ports conflict");
    }

    private static IpAddress? Choose(State state, Command.AllocateIp request)
    {
        if (request.Preferred is { } previous && PoolOf(state, request, previous) is not null && IsAvailable(state, previous, request))
            return previous;
        if (request.Sharing is { } sharing && Find(state.Index.BySharingKey[sharing.Key].Where(a => IsAvailable(state, a, request))) is { } shared)
            return shared;
        // An object that is deleted and recreated gets its address back.
        if (Find(state.Index.QuarantinedFor(request.Owner)) is { } former)
            return former;
        if (Find(RangesFor(state, request).SelectMany(state.FreeAddresses)) is { } free)
            return free;
        return state.Index.Count(RangesFor(state, request)).Quarantined == 0 ? null : Find(state.Index.ByAge.Select(r => r.Address));

        IpAddress? Find(IEnumerable<IpAddress> addresses) => addresses
            .Where(a => a.IsV6 == request.IsV6 && PoolOf(state, request, a) is not null && ForeignOwnerOf(state, request, a) is null)
            .Select(a => (IpAddress?)a).FirstOrDefault();
    }

    /// <summary>Describes the other object or machine that has an address which Fabric has not assigned; null if there is none.</summary>
    private static string? ForeignOwnerOf(State state, Command.AllocateIp request, IpAddress address) =>
        address == request.Preferred || state.Allocations.ContainsKey(address) ? null
        : request.Published.GetValueOrDefault(address)?.ToString() ?? request.Lan.Probed.GetValueOrDefault(address);

    /// <summary>
    /// Whether an owner must release an address that it shares with an owner that may need it on another node. The owner with externalTrafficPolicy Local
    /// releases it, because that policy restricts the nodes. If both have the policy, the one that got the address later does. So it is if their namespaces
    /// may no longer share.
    /// </summary>
    private static bool MustRelease(State state, IpAddress address, Command.AllocateIp request)
    {
        var earlier = state.Allocations[address].TakeWhile(u => u.Owner.Uid != request.Owner.Uid);
        return earlier.Any(u => request.Forbidden.Contains(u.Owner.Uid)) || request.IsLocal
            && state.Allocations[address].Any(u => request.Incompatible.TryGetValue(u.Owner.Uid, out var isLocal) && (!isLocal || earlier.Contains(u)));
    }

    private static bool CanShare(VirtualIpAllocation other, Command.AllocateIp request) =>
        request.Sharing is { } sharing && other.Sharing?.CanShareWith(sharing) == true;

    /// <summary>Whether the address is free, or its current owners can share it with this owner.</summary>
    private static bool IsAvailable(State state, IpAddress address, Command.AllocateIp request) => OtherAllocations(state, address, request.Owner.Uid)
        .All(u => CanShare(u, request) && !request.Incompatible.ContainsKey(u.Owner.Uid) && !request.Forbidden.Contains(u.Owner.Uid));

    private static string? PoolOf(State state, Command.AllocateIp request, IpAddress address) =>
        request.Pools.FirstOrDefault(p => state.Pools.GetValueOrDefault(p, []).Any(r => r.Contains(address)));

    private static IEnumerable<AddressRange> RangesFor(State state, Command.AllocateIp request) =>
        request.Pools.SelectMany(p => state.Pools.GetValueOrDefault(p, [])).Where(r => r.IsV6 == request.IsV6);

    private static string DescribeExhaustion(State state, Command.AllocateIp request)
    {
        var ranges = RangesFor(state, request).ToImmutableArray();
        var taken = request.Lan.TakenIn(ranges);
        var used = state.Count(ranges).Used + taken.Count;
        return !request.Pools.Any(state.Pools.ContainsKey)
            ? $"no address pool matches it ({(state.Pools.IsEmpty ? "there is none" : $"there are {string.Join(", ", state.Pools.Keys)}")})"
            : ranges.IsEmpty
            ? $"no matching address pool has {(request.IsV6 ? "IPv6" : "IPv4")} addresses ({DescribePools(state, request)})"
            : string.Create(CultureInfo.InvariantCulture,
                $"all {used} {ranges[0].First.Family} addresses for it are in use ({DescribePools(state, request)}){request.Lan.Describe(taken)}");
    }

    private static string DescribePools(State state, Command.AllocateIp request) => string.Join(
        "; ", request.Pools.Where(state.Pools.ContainsKey).Select(p => $"{p}: {string.Join(", ", state.Pools[p])}").DefaultIfEmpty("there is none"));

    private static string OtherOwnerNames(State state, IpAddress address, string exceptUid) =>
        string.Join(", ", OtherAllocations(state, address, exceptUid).Select(u => u.Owner));
}
