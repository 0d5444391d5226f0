using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.VirtualNetworks;

namespace Fabric.Cluster;

/// <summary>Assigns a virtual network's blocks and single addresses.</summary>
internal static class NetworkBlockAllocator
{
    public static Decision Take(Network network, Command.TakeBlocks take)
    {
        var (node, space) = (take.Node, SpaceOf(network));
        var held = network.Holdings.GetValueOrDefault(node.Uid)?.Blocks ?? [];
        var blocks = held.AddRange(take.InUse.Where(block => space.IsFreeFor(node.Uid, block)));
        foreach (var isV6 in network.Subnets.Select(subnet => subnet.Cidr.IsV6).Order())
        {
            // Allocate nothing if the node has a block that it does not use yet: the reply to its earlier request was lost.
            if (blocks.Any(block => block.IsV6 == isV6 && !(take.NeedsMoreV6 == isV6 && take.InUse.Contains(block))))
                continue;
            // Allocate all families or none. Otherwise pods would start with only one of their addresses, and never get the other.
            if (space.FreeBlocks(node.Uid, isV6).Except(blocks).Take(1).ToList() is not [var free])
                return Decision.Reject(RejectionCode.BlocksExhausted, $"network {network.Name}: {space.DescribeExhausted(isV6)}");
            blocks = blocks.Add(free);
        }
        blocks = [.. blocks.DistinctBy(block => block.IsV6).Order().Union(blocks)];
        var taken = new Reply.Taken(network.Vni, network.Subnets, blocks, network.IsRouted);
        return take.MayBeReleasing || !blocks.SequenceEqual(held)
            ? Decision.AcceptAndReply(taken, new VirtualNetworkEvent.BlocksTaken(network.Name, node.Node, node.Uid, blocks))
            : Decision.AcceptAndReply(taken);
    }

    public static Decision Return(Network? network, Command.ReturnBlocks request, DateTimeOffset at)
    {
        if (network?.Holdings.GetValueOrDefault(request.Node.Uid) is not { } held)
            return Done([]);
        ImmutableArray<Cidr> blocks = [.. held.Blocks.Intersect(request.Only ?? held.Blocks)];
        return Done(blocks.IsEmpty ? [] : [new VirtualNetworkEvent.BlocksReturned(network.Name, held.Node, held.Uid, blocks, request.Reason, at)]);
    }

    public static Decision ClaimAddress(Network network, Command.ClaimAddress claim)
    {
        var address = claim.Address;
        if (network.Claims.TryGetValue(address, out var existing))
        {
            return existing.Uid == claim.Node.Uid && existing.Attachment == claim.Attachment
                ? Done([])
                : Decision.Reject(RejectionCode.AddressHeld, $"it is claimed by {existing.Attachment} on node {existing.Node}");
        }
        return SpaceOf(network).CheckClaim(address, claim.Node.Uid) is { } rejection
            ? new Decision.Rejected(rejection)
            : Done([new VirtualNetworkEvent.AddressClaimed(network.Name, address, claim.Node.Node, claim.Node.Uid, claim.Attachment)]);
    }

    private static AddressSpace SpaceOf(Network network) => new(
        network.Subnets, network.Holdings.Values.SelectMany(held => held.Blocks, (held, block) => (block, held.Node)),
        network.Quarantined, network.Claims.Keys);
}
