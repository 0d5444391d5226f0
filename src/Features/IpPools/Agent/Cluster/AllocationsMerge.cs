using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>
/// Rebuilds the PodIPPool allocations (per-node CIDR blocks and PodIPClaims) from a node's replica after the cluster store has lost events. A node that loses a
/// conflict detaches the affected pods.
/// </summary>
internal static class AllocationsMerge
{
    /// <summary>Marks a claim that is known only from its routes, without its owner and its pod.</summary>
    private const long UnknownGeneration = -1;

    public static Allocations Merge(StateMerge<Allocations> merge)
    {
        var blocks = merge.MergeEntries(state => state.Blocks);
        var claims = MergeClaims(merge);
        var pools = MergePools(merge, blocks.Values.Select(owner => owner.Pool).Concat(claims.Values.Select(claim => claim.Pool)));
        foreach (var (block, kept) in blocks)
        {
            if (FindConflictingOwner(merge, state => state.Blocks.GetValueOrDefault(block)?.Node, kept.Node) is { } lost)
                merge.Conflicts.Add(DescribeConflict($"{block} of PodIPPool {kept.Pool}", kept.Node, lost));
            if (SubnetOf(kept.Pool, PoolAllocation.Blocks, block.Network)?.BlockPrefixLength != block.PrefixLength)
                blocks = blocks.Remove(block);
        }
        foreach (var (key, claim) in claims)
        {
            if (claim.Binding?.Node is { } kept && FindConflictingOwner(merge, state => state.Claims.GetValueOrDefault(key)?.Binding?.Node, kept) is { } lost)
                merge.Conflicts.Add(DescribeConflict($"PodIPClaim {key}", kept, lost));
            if (claim.Addresses.Any(address => SubnetOf(claim.Pool, PoolAllocation.Persistent, address) is null))
                claims = claims.Remove(key);
        }
        var quarantined = merge.MergeEntries(state => state.Quarantined).RemoveRange(blocks.Keys);
        return new Allocations(pools, blocks, quarantined, claims, merge.MergeEntries(state => state.LastClaimed));

        NetworkSubnet? SubnetOf(string name, PoolAllocation allocation, IpAddress address) =>
            pools.TryGetValue(name, out var pool) && pool.Allocation == allocation ? pool.SubnetOf(address) : null;
    }

    /// <summary>Derives the allocations from a node's journal, which may be newer than the node's replica of the cluster store.</summary>
    public static Allocations? FromNodeState(NodeRef self, NodeState node)
    {
        if (node.IpPools.Pools.IsEmpty)
            return null;
        var state = Allocations.Empty with { Pools = node.IpPools.Pools.ToImmutableSortedDictionary(pool => pool.Name, pool => pool, StringComparer.Ordinal) };
        foreach (var route in node.IpPools.Routes)
        {
            if ((route.Node == self.Node ? self.Uid : node.Tunnels.GetValueOrDefault(route.Node)?.PeerUid) is not { } uid)
                continue;
            var owner = new NodeRef(route.Node, uid);
            if (route.Claim?.Split('/') is not [var ns, var name])
            {
                state = state with { Blocks = state.Blocks.Add(route.Prefix, new BlockOwner(route.Pool, owner)) };
                continue;
            }
            // Most claims are named after their pod. The pod's node corrects the binding.
            var claim = state.Claims.GetValueOrDefault(route.Claim) ?? new IpClaim(route.Pool, [], null, UnknownGeneration, new(owner, new PodRef(ns, name, "")));
            state = state with { Claims = state.Claims.SetItem(route.Claim, claim with { Addresses = claim.Addresses.Add(route.Prefix.Network) }) };
        }
        return state;
    }

    private static ImmutableSortedDictionary<string, IpClaim> MergeClaims(StateMerge<Allocations> merge)
    {
        var claims = merge.MergeEntries(state => state.Claims, claim => [.. claim.Addresses], (kept, lost) =>
            $"{string.Join(", ", kept.Addresses.Intersect(lost.Addresses))} of PodIPPool {kept.Pool} was assigned to two claims; the first keeps it: "
            + $"recreate the other claim{(lost.Binding is { } binding ? $" and its pod {binding.Pod}" : "")}");
        foreach (var (key, claim) in claims.Where(claim => claim.Value.Generation == UnknownGeneration))
        {
            if (merge.Stored.Claims.TryGetValue(key, out var stored) && stored.Addresses.SequenceEqual(claim.Addresses))
            {
                var isSameNode = stored.Binding?.Node == claim.Binding?.Node;
                claims = claims.SetItem(key, isSameNode ? stored : stored with { Binding = claim.Binding, Generation = stored.Generation + 1 });
            }
        }
        return claims;
    }

    /// <summary>Keeps the subnets of both sides, because either may have pods in them. Of two that overlap, the replica's is older and stays.</summary>
    private static ImmutableSortedDictionary<string, IpPool> MergePools(StateMerge<Allocations> merge, IEnumerable<string> inUse)
    {
        var newest = merge.MergeEntries(state => state.Pools);
        var (needed, pools, subnets) = (inUse.Concat(newest.Keys).ToHashSet(StringComparer.Ordinal), newest.Clear(), new List<Cidr>());
        foreach (var pool in merge.Replica.Pools.Values.Concat(merge.Stored.Pools.Values).Where(pool => needed.Contains(pool.Name)))
        {
            var merged = pools.GetValueOrDefault(pool.Name) ?? newest.GetValueOrDefault(pool.Name, pool) with { Allocation = pool.Allocation, Subnets = [] };
            foreach (var subnet in pool.Subnets.Except(merged.Subnets))
            {
                if (subnets.Exists(subnet.Cidr.Overlaps))
                {
                    merge.Conflicts.Add($"{subnet.Cidr} of PodIPPool {pool.Name} overlaps an older subnet, which stays: change it, and recreate its pods");
                    continue;
                }
                subnets.Add(subnet.Cidr);
                merged = merged with { Subnets = merged.Subnets.Add(subnet) };
                pools = pools.SetItem(pool.Name, merged);
            }
        }
        return pools;
    }

    /// <summary>A node that became the owner in the replica or the store after the events were lost, but is not the owner after the merge.</summary>
    private static NodeRef? FindConflictingOwner(StateMerge<Allocations> merge, Func<Allocations, NodeRef?> ownerIn, NodeRef kept) =>
        new[] { ownerIn(merge.Replica), ownerIn(merge.Stored) }.FirstOrDefault(owner => owner is not null && owner != kept && owner != ownerIn(merge.Base));

    private static string DescribeConflict(string resource, NodeRef kept, NodeRef lost) =>
        $"{resource} was assigned to node {kept.Node} and to node {lost.Node}; {kept.Node} keeps it: recreate any pod that had it on {lost.Node}";
}
