using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Allocates and releases this node's address blocks in the PodIPPools with spec.allocation Blocks. Lives on the event loop.</summary>
internal sealed class PoolBlockManager(LocalPools local, LocalBlocks blocks, AllocationFollower cluster)
{
    /// <summary>With fewer spare addresses a node takes its next block, so that no ADD has to wait for the cluster store.</summary>
    public const int MinSpare = 4;

    public async Task<(AddressGrant? Grant, AskResult? Failure)> GrantAsync(
        IpPool pool, PortEvent.AttachmentRequested request, CancellationToken cancellationToken)
    {
        ImmutableArray<IpAddress> previous = [];
        var failure = await ReserveAsync(pool, pool.Families(), request, cancellationToken);
        if (failure is not null && local.PreviousSandboxPorts(request) is [var last, ..] predecessors)
        {
            previous = [.. last.Addresses.Select(assigned => assigned.Address).Where(address => pool.SubnetOf(address) is not null)];
            failure = await local.DetachAsync(predecessors, "its pod has a new sandbox")
                ?? await ReserveAsync(pool, pool.Families(), request, cancellationToken);
        }
        return failure is null ? (new AddressGrant([.. pool.Families().Select(isV6 => LocalPools.IdOf(pool.Name, isV6))], previous), null) : (null, failure);
    }

    /// <summary>Reserves an address of each family for a pod interface. The cluster store is contacted only if this node's blocks are full.</summary>
    public async Task<AskResult?> ReserveAsync(
        IpPool pool, IEnumerable<bool> families, PortEvent.AttachmentRequested request, CancellationToken cancellationToken)
    {
        foreach (var isV6 in families)
        {
            var id = LocalPools.IdOf(pool.Name, isV6);
            if (local.BlocksOf(pool.Name, isV6).FirstOrDefault(block => !local.Owns(pool.Name, block)) is { } lost)
                return new AskResult.Unavailable($"the cluster has not confirmed that {lost.Cidr} is still this node's");
            if (blocks.TryReserve(id, request.Attachment))
                continue;
            var failure = await local.RunExclusiveAsync(
                pool.Name, token => blocks.ReserveAsync(id, request.Attachment, () => AllocateBlockAsync(pool, isV6, request.Pod, token)), cancellationToken);
            if (failure is not null)
                return failure;
        }
        return null;
    }

    /// <summary>Removes empty blocks, and preallocates a block when few addresses are free.</summary>
    /// <param name="expectsPods">Whether spare addresses are worth keeping.</param>
    public Task<AskResult?> ResizeAsync(IpPool pool, bool isV6, bool expectsPods, CancellationToken cancellationToken) =>
        local.RunExclusiveAsync(pool.Name, async token =>
        {
            var id = LocalPools.IdOf(pool.Name, isV6);
            var blockSize = pool.Subnets.Where(subnet => subnet.Cidr.IsV6 == isV6).Min(subnet => subnet.Cidr.Size / subnet.BlockCount());
            var spare = expectsPods ? (int)UInt128.Min(MinSpare, blockSize / 4) : 0;
            var hasEmptyBlock = local.BlocksOf(pool.Name, isV6).Any(block => !blocks.StateOf(id).OwnersIn(block.Cidr).Any());
            // The last free block is left for a node that needs it now. If the pool has no free block, no node keeps a spare one.
            await blocks.ShrinkAsync(id, hasEmptyBlock && CountFree(pool, isV6, limit: 1) == 0 ? 0 : spare);
            return blocks.CountSpare(id) < spare && !hasEmptyBlock && CountFree(pool, isV6, limit: 2) == 2
                ? await AllocateBlockAsync(pool, isV6, null, token)
                : null;
        }, cancellationToken);

    /// <summary>Releases a block that this node owns, unless it has begun to use it.</summary>
    public Task<AskResult?> ReleaseBlockAsync(string pool, Cidr block, CancellationToken cancellationToken) => local.RunExclusiveAsync(pool, async token =>
    {
        if (local.BlocksOf(pool, block.IsV6).Any(used => used.Cidr == block))
            return null;
        // Remove it locally first: an earlier attempt to add the block may have reached the journal although it reported no success.
        return await blocks.RemoveAsync(LocalPools.IdOf(pool, block.IsV6), block, "it is empty")
            ?? await local.AskAsync(new IpAllocator.Command.ReleaseBlock(cluster.Self, block), null, token);
    }, cancellationToken);

    /// <summary>Whether this node could give another pod an address of the pool.</summary>
    public bool HasRoom(IpPool pool, bool isV6) =>
        blocks.CountSpare(LocalPools.IdOf(pool.Name, isV6)) > 0 || cluster.State is not null && CountFree(pool, isV6, limit: 1) > 0;

    private int CountFree(IpPool pool, bool isV6, int limit) => cluster.State!.AddressSpaceOf(pool).FreeBlocks(cluster.Self.Uid, isV6).Take(limit).Count();

    private Task<AskResult?> AllocateBlockAsync(IpPool pool, bool isV6, PodRef? pod, CancellationToken cancellationToken) => local.AskForBlocksAsync(
        pool.Name, new IpAllocator.Command.AllocateBlock(pool.Name, cluster.Self, isV6, [.. local.BlocksOf(pool.Name, isV6).Select(block => block.Cidr)]),
        pod, cancellationToken);
}
