using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.VirtualNetworks;

namespace Fabric.Cluster;

/// <summary>Assigns a virtual network's blocks (the parts of its subnet from which one node gives pods addresses) and single addresses.</summary>
internal static class NetworkBlockAllocator
{
    public static Decision Allocate(Network network, Command.AllocateBlocks request)
    {
        var (node, space) = (request.Node, SpaceOf(network));
        var allocated = network.Allocations.GetValueOrDefault(node.Uid)?.Blocks ?? [];
        var blocks = allocated.AddRange(request.InUse.Where(block => space.IsFreeFor(node.Uid, block)));
        foreach (var isV6 in network.Subnets.Select(subnet => subnet.Cidr.IsV6).Order())
        {
            // Skip a family in which the node has a block, unless it asks for another one and uses all that it has. An unused block means that the reply
            // to its earlier request was lost.
            if (blocks.Any(block => block.IsV6 == isV6 && !(request.ExtraBlockIsV6 == isV6 && request.InUse.Contains(block))))
                continue;
            // Allocate all families or none. Otherwise pods would start with only one of their addresses, and never get the other.
            if (space.FreeBlocks(node.Uid, isV6).Except(blocks).Take(1).ToList() is not [var free])
                return Decision.Reject(RejectionCode.BlocksExhausted, $"network {network.Name}: {space.DescribeExhausted(isV6)}");
            blocks = blocks.Add(free);
        }
        // The first block of each family comes first, IPv4 before IPv6. Blocks that were added later follow.
        blocks = [.. blocks.DistinctBy(block => block.IsV6).Order().Union(blocks)];
        var reply = new Reply.NodeBlocksAllocated(network.Vni, network.Subnets, blocks, network.IsRouted);
        // If the node's release of these blocks may still be in flight, write an event even without a change, so that the release conflicts with it.
        return request.MayBeReleasing || !blocks.SequenceEqual(allocated)
            ? Decision.AcceptAndReply(reply, new VirtualNetworkEvent.BlocksAllocated(network.Name, node.Node, node.Uid, blocks))
            : Decision.AcceptAndReply(reply);
    }

    public static Decision Release(Network? network, Command.ReleaseNodeBlocks request, DateTimeOffset at)
    {
        if (network?.Allocations.GetValueOrDefault(request.Node.Uid) is not { } allocated)
            return Done([]);
        ImmutableArray<Cidr> blocks = [.. allocated.Blocks.Intersect(request.Blocks ?? allocated.Blocks)];
        return Done(blocks.IsEmpty ? [] : [new VirtualNetworkEvent.BlocksReleased(network.Name, allocated.Node, allocated.Uid, blocks, request.Reason, at)]);
    }

    public static Decision ClaimAddress(Network network, Command.ClaimAddress claim)
    {
        var address = claim.Address;
        if (network.Claims.TryGetValue(address, out var existing))
        {
            return existing.Uid == claim.Node.Uid && existing.Attachment == claim.Attachment
                ? Done([])
                : Decision.Reject(RejectionCode.AddressInUse, $"it is claimed by {existing.Attachment} on node {existing.Node}");
        }
        return SpaceOf(network).CheckClaim(address, claim.Node.Uid) is { } rejection
            ? new Decision.Rejected(rejection)
            : Done([new VirtualNetworkEvent.AddressClaimed(network.Name, address, claim.Node.Node, claim.Node.Uid, claim.Attachment)]);
    }

    public static AddressSpace SpaceOf(Network network) => new(
        network.Subnets, network.Allocations.Values.SelectMany(allocated => allocated.Blocks, (allocated, block) => (block, allocated.Node)),
        network.Quarantined, network.Claims.Keys);
}
