using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Validates changes to PodIPPools. A pool can only grow, and can be removed only when it is unused.</summary>
internal static class PoolRules
{
    /// <summary>The limit for all pools together, because every node has flows, routes and nftables rules for each subnet.</summary>
    public const int MaxSubnets = 2_000;

    public static IEnumerable<UsedRange> RangesOf(IEnumerable<IpPool> pools) =>
        pools.SelectMany(pool => pool.Subnets, (pool, subnet) => UsedRange.Of(subnet.Cidr, $"a subnet of PodIPPool {pool.Name}"));

    public static Decision Set(Allocations state, IpPool pool, IEnumerable<UsedRange> used)
    {
        var current = state.Pools.GetValueOrDefault(pool.Name);
        if (pool == current)
            return Decision.Nothing;
        if (current is not null && current.Allocation != pool.Allocation)
            return Decision.Reject(RejectionCode.NetworkExists, $"spec.allocation can't change: set it to {current.Allocation} again");
        if (current?.Subnets.Except(pool.Subnets).FirstOrDefault() is { } dropped)
        {
            var blocks = pool.Allocation == PoolAllocation.Blocks ? $" with blockPrefixLength {dropped.BlockPrefixLength}" : "";
            return Decision.Reject(RejectionCode.NetworkExists,
                $"a subnet can't be changed or removed: list {dropped.Cidr}{blocks} in spec.subnets again. To get more addresses, append a new subnet");
        }
        var others = RangesOf(state.Pools.Remove(pool.Name).Values).ToList();
        if (others.Count + pool.Subnets.Length > MaxSubnets)
            return Decision.Reject(RejectionCode.NetworkInvalid, $"all pools together can have {MaxSubnets} subnets: use fewer and larger ones");
        foreach (var added in pool.Subnets.Except(current?.Subnets ?? []))
        {
            if (others.Concat(used).FirstOrDefault(other => other.Range.Overlaps(added.Cidr)) is { } overlapped)
                return Decision.Reject(RejectionCode.AddressInUse, $"{added.Cidr} overlaps {overlapped}: choose another subnet");
        }
        return Decision.Accept(new IpPoolEvent.PoolSet(pool));
    }

    /// <summary>Finds the pools that overlap a range which has appeared since they were accepted.</summary>
    /// <returns>A description of one overlap, by the pool's name.</returns>
    public static Dictionary<string, string> FindConflicts(Allocations state, IEnumerable<UsedRange> used)
    {
        var subnets = state.Pools.Values.SelectMany(pool => pool.Subnets, (pool, subnet) => (subnet.Cidr, pool.Name)).OrderBy(entry => entry.Cidr).ToList();
        var (starts, conflicts) = (subnets.ConvertAll(entry => entry.Cidr.Network), new Dictionary<string, string>(StringComparer.Ordinal));
        foreach (var other in used)
        {
            // The subnets are disjoint, so those that overlap a range end with the last one that begins in or before it.
            var last = starts.BinarySearch(other.Range.Last) is var found && found < 0 ? ~found - 1 : found;
            for (var i = last; i >= 0 && other.Range.Overlaps(subnets[i].Cidr); i--)
                conflicts.TryAdd(subnets[i].Name, $"{subnets[i].Cidr} overlaps {other}");
        }
        return conflicts;
    }

    public static Decision Remove(Allocations state, string name)
    {
        if (!state.Pools.TryGetValue(name, out var pool))
            return Decision.Nothing;
        return DescribeUse(state, pool) is { } use ? Decision.Reject(RejectionCode.NetworkInUse, use) : Decision.Accept(new IpPoolEvent.PoolRemoved(name));
    }

    /// <returns>What keeps a pool from being removed; null if nothing does.</returns>
    public static string? DescribeUse(Allocations state, IpPool pool)
    {
        if (state.ClaimsOf(pool.Name).ToList() is [var first, .. var others])
            return $"it is used by PodIPClaim {first.Key}{(others.Count > 0 ? $" and {others.Count} more" : "")}: delete the claims or their workloads";
        if (state.BlocksOf(pool.Name).Select(block => block.Value.Node.Node).Distinct().Order().ToList() is [_, ..] nodes)
            return $"it has blocks on {AddressSpace.ListNodes(nodes)}: they are released a minute after its last pod there is deleted";
        return state.Quarantined.Keys.Any(block => pool.SubnetOf(block.Network) is not null) ? "a removed node's block is still quarantined: wait" : null;
    }

    public static Rejection UnknownPoolRejection(string pool, PoolAllocation allocation) =>
        new(RejectionCode.UnknownNetwork, $"no PodIPPool {pool} with spec.allocation {allocation} is ready: see kubectl get podippools");
}
