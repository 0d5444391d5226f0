using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Decides which node gets which block (a per-node part of a subnet) of a PodIPPool.</summary>
internal static class BlockRules
{
    public static Decision Allocate(Allocations state, IpAllocator.Command.AllocateBlock request)
    {
        if (state.Pools.GetValueOrDefault(request.Pool) is not { Allocation: PoolAllocation.Blocks } pool)
            return new Decision.Rejected(PoolRules.UnknownPoolRejection(request.Pool, PoolAllocation.Blocks));
        var space = state.AddressSpaceOf(pool);
        // If the node owns a block that it does not use, the reply to an earlier request was lost. Grant that block again.
        var ownedBlocks =
            state.BlocksOf(pool.Name).Where(block => block.Value.Node == request.Node && block.Key.IsV6 == request.IsV6).Select(block => block.Key);
        return ownedBlocks.Concat(space.FreeBlocks(request.Node.Uid, request.IsV6)).Except(request.InUse).Take(1).ToList() is [var found]
            ? Grant(pool, found, request.Node)
            : Decision.Reject(RejectionCode.BlocksExhausted, $"PodIPPool {pool.Name} has {space.DescribeExhausted(request.IsV6)}; append a subnet to it");
    }

    public static Decision Reclaim(Allocations state, IpAllocator.Command.ReclaimBlock request)
    {
        var (name, node, block) = request;
        if (state.Pools.Values.FirstOrDefault(pool => pool.Subnets.Any(subnet => subnet.Cidr.Overlaps(block))) is not { } pool)
            return new Decision.Rejected(PoolRules.UnknownPoolRejection(name, PoolAllocation.Blocks));
        var owner = state.Blocks.GetValueOrDefault(block)?.Node;
        return (pool.Name, pool.Allocation) == (name, PoolAllocation.Blocks) && (owner == node || state.AddressSpaceOf(pool).IsFreeFor(node.Uid, block))
            ? Grant(pool, block, node)
            : Decision.Reject(RejectionCode.AddressInUse, $"{block} was assigned again{(owner is null ? "" : $", to node {owner.Node}")}");
    }

    private static Decision Grant(IpPool pool, Cidr block, NodeRef node) => Decision.AcceptAndReply(
        new IpAllocator.Reply.Granted([new PoolBlock(block, pool.SubnetOf(block.Network))]), new IpPoolEvent.BlockTaken(pool.Name, block, node));
}
