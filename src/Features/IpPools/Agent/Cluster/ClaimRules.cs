using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Allocates addresses to PodIPClaims, and binds the claims to pods.</summary>
internal static class ClaimRules
{
    /// <summary>The cluster's limit, because every node keeps all claims in memory, and has flows for each bound one.</summary>
    public const int MaxClaims = 50_000;

    public static Decision.Accepted Reserve(Allocations state, ImmutableArray<ClaimRequest> requests)
    {
        if (requests.IsEmpty)
            return new Decision.Accepted([], new IpAllocator.Reply.Reserved([]));
        var (events, refused) = (new List<IEvent>(), new List<(string, Rejection)>());
        var fullPools = new Dictionary<string, Rejection>(StringComparer.Ordinal);
        foreach (var request in requests.Where(request => !state.Claims.ContainsKey(request.Claim)))
        {
            var (reserved, rejection) = fullPools.TryGetValue(request.Pool, out var full) ? (null, full) : Allocate(state, request);
            if (reserved is not null)
            {
                events.Add(reserved);
                state = IpAllocator.AddClaim(state, reserved);
                continue;
            }
            refused.Add((request.Claim, rejection!));
            if (rejection!.Code == RejectionCode.PoolExhausted)
                fullPools[request.Pool] = rejection;
        }
        return new Decision.Accepted([.. events], new IpAllocator.Reply.Reserved([.. refused]));
    }

    public static Decision Bind(Allocations state, IpAllocator.Command.Bind bind)
    {
        var (request, key) = (bind.Request, bind.Request.Claim);
        ImmutableArray<IEvent> events = [];
        if (!state.Claims.ContainsKey(key))
        {
            if (!bind.MayReserve)
                return Decision.Reject(RejectionCode.NotConfigured, $"PodIPClaim {key} has no addresses");
            var (reserved, rejection) = Allocate(state, request);
            if (reserved is null)
                return new Decision.Rejected(rejection!);
            (state, events) = (IpAllocator.AddClaim(state, reserved), [reserved]);
        }
        var claim = state.Claims[key];
        if (!Satisfies(claim, request))
        {
            return Decision.Reject(RejectionCode.AddressMismatch,
                $"PodIPClaim {key} has {string.Join(", ", claim.Addresses)} of PodIPPool {claim.Pool}, and the pod asks for others: delete the claim to change them");
        }
        if (claim.Binding is { } other && other.Node != bind.Node)
            return Decision.Reject(RejectionCode.AddressesStillInUse, $"PodIPClaim {key} is bound to pod {other.Pod} on node {other.Node.Node}");
        var addresses = claim.Binding?.Pod == bind.Pod ? claim.Addresses : WithAllFamilies(state, claim);
        var owner = NextOwner(claim.Owner, request.Owner);
        if (addresses.Length > claim.Addresses.Length || owner != claim.Owner)
        {
            var changed = new IpPoolEvent.ClaimReserved(key, claim.Pool, addresses, owner);
            (state, events) = (IpAllocator.AddClaim(state, changed), events.Add(changed));
        }
        return new Decision.Accepted(
            events.Add(new IpPoolEvent.ClaimBound(key, bind.Node, bind.Pod, claim.Generation + 1)), new IpAllocator.Reply.Granted(BlocksOf(state, key)));
    }

    public static IEnumerable<IEvent> Unbind(Allocations state, IpAllocator.Command.Unbind unbind) =>
        from entry in unbind.Claims
        let claim = state.Claims.GetValueOrDefault(entry.Claim)
        where claim?.Binding?.Node == unbind.Node && claim.Generation == entry.Generation
        select new IpPoolEvent.ClaimUnbound(entry.Claim, unbind.Node, $"pod {claim.Binding!.Pod} is gone");

    public static IEnumerable<IEvent> Inherit(Allocations state, IpAllocator.Command.InheritBindings inherit) =>
        from entry in state.Claims
        where entry.Value.Binding?.Node == inherit.Former
        select new IpPoolEvent.ClaimBound(entry.Key, inherit.Present, entry.Value.Binding!.Pod, entry.Value.Generation + 1);

    public static IEnumerable<IEvent> SetOwner(Allocations state, OwnerChange change)
    {
        if (state.Claims.GetValueOrDefault(change.Claim) is not { } claim || claim.Owner != change.From || claim.Owner == change.To)
            yield break;
        yield return new IpPoolEvent.ClaimReserved(change.Claim, claim.Pool, claim.Addresses, change.To);
    }

    /// <summary>The owner of a claim whose pod has that of <paramref name="ofPod"/>. A user's claim gets none, and a StatefulSet's stays one.</summary>
    public static ClaimOwner? NextOwner(ClaimOwner? current, ClaimOwner? ofPod) =>
        current is null || ofPod is null || ofPod.IsPod && !current.IsPod ? current : ofPod;

    public static bool Satisfies(IpClaim claim, ClaimRequest request) => claim.Pool == request.Pool && request.Addresses.All(claim.Addresses.Contains);

    /// <summary>A claim's addresses as single-address blocks, for a node's local pools.</summary>
    public static ImmutableArray<PoolBlock> BlocksOf(Allocations state, string key)
    {
        var claim = state.Claims[key];
        return [.. claim.Addresses.Select(address => new PoolBlock(new Cidr(address, address.Width), state.Pools[claim.Pool].SubnetOf(address), key))];
    }

    private static (IpPoolEvent.ClaimReserved?, Rejection?) Allocate(Allocations state, ClaimRequest request)
    {
        if (state.Pools.GetValueOrDefault(request.Pool) is not { } pool)
            return (null, PoolRules.UnknownPoolRejection(request.Pool, PoolAllocation.Persistent));
        if (pool.Allocation != PoolAllocation.Persistent)
            return (null, new Rejection(RejectionCode.UnknownNetwork, $"PodIPPool {pool.Name} has spec.allocation {pool.Allocation}: name a Persistent pool"));
        if (state.Claims.Count >= MaxClaims)
            return (null, new Rejection(RejectionCode.PoolExhausted, $"the cluster has reached its limit of {MaxClaims} PodIPClaims: delete unused ones"));
        foreach (var address in request.Addresses)
        {
            var rejection = state.ClaimByAddress.TryGetValue(address, out var owner)
                ? new Rejection(RejectionCode.AddressInUse, $"{DescribeOwner(owner, request.Claim)} has it")
                : state.AddressSpaceOf(pool).CheckClaim(address, nodeUid: null);
            if (rejection is not null)
                return (null, rejection with { Message = $"{address} can't be claimed from PodIPPool {pool.Name}: {rejection.Message}; choose another address" });
        }
        var addresses = request.Addresses;
        foreach (var isV6 in pool.Families().Except(addresses.Select(address => address.IsV6)))
        {
            if (FindFree(state, pool, isV6) is not { } free)
            {
                return (null, new Rejection(RejectionCode.PoolExhausted,
                    $"all {(isV6 ? "IPv6" : "IPv4")} addresses of PodIPPool {pool.Name} are claimed: append a subnet to it, or delete unused claims"));
            }
            addresses = addresses.Add(free);
        }
        return (new IpPoolEvent.ClaimReserved(request.Claim, pool.Name, addresses.Sort(), request.Owner), null);
    }

    /// <summary>Adds an address if the pool has gained an IP family since the claim was made, and has a free one of that family.</summary>
    private static ImmutableArray<IpAddress> WithAllFamilies(Allocations state, IpClaim claim) =>
        claim.Addresses is [var only] && state.Pools[claim.Pool].Families().Contains(!only.IsV6)
            && FindFree(state, state.Pools[claim.Pool], !only.IsV6) is { } added
            ? claim.Addresses.Add(added).Sort()
            : claim.Addresses;

    /// <summary>Describes the claim that has an address.</summary>
    /// <remarks>A claim in another namespace is not named, because the requester may have no access to that namespace.</remarks>
    private static string DescribeOwner(string owner, string requester) =>
        ObservedClaim.ParseKey(owner).Namespace == ObservedClaim.ParseKey(requester).Namespace ? $"PodIPClaim {owner}" : "a claim of another namespace";

    private static IpAddress? FindFree(Allocations state, IpPool pool, bool isV6) => pool.Subnets
        .Where(subnet => subnet.Cidr.IsV6 == isV6)
        .Select(subnet => new PoolBlock(subnet.Cidr, subnet)
            .NextFit(state.LastClaimed.GetValueOrDefault(subnet.Cidr, subnet.Gateway), state.ClaimByAddress.ContainsKey))
        .FirstOrDefault(address => address is not null);
}
