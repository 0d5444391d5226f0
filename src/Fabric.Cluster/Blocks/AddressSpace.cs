using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The release of an address block. The block is quarantined, because its previous owner's pods may still have its addresses.</summary>
/// <param name="Uid">The previous owner, which may get the block back during the quarantine.</param>
public sealed record BlockRelease(DateTimeOffset Since, string Uid);

/// <summary>Decides which blocks and single addresses of some subnets are free, for all entities that assign them to nodes.</summary>
/// <remarks>A block is a part of a subnet from which one node assigns pod addresses.</remarks>
/// <param name="owners">The assigned blocks.</param>
/// <param name="quarantined">Released blocks, and released addresses as /32 or /128 blocks.</param>
/// <param name="claimed">The addresses that are assigned individually, not as part of a block.</param>
public sealed class AddressSpace(ImmutableArray<NetworkSubnet> subnets, IEnumerable<(Cidr Block, NodeName Node)> owners,
    ImmutableSortedDictionary<Cidr, BlockRelease> quarantined, IEnumerable<IpAddress> claimed)
{
    /// <summary>The blocks that a node may take: its previous ones, and then the lowest.</summary>
    public IEnumerable<Cidr> FreeBlocks(string nodeUid, bool isV6) => quarantined
        .Where(released => released.Key.IsV6 == isV6 && released.Value.Uid == nodeUid && IsFreeFor(nodeUid, released.Key)).Select(released => released.Key)
        .Concat(subnets.Where(subnet => subnet.Cidr.IsV6 == isV6).SelectMany(UnusedBlocks));

    /// <summary>A node may get its previous block back during the quarantine, because any addresses still in use are its own.</summary>
    public bool IsFreeFor(string nodeUid, Cidr block) => subnets.Any(subnet => IsBlockOf(subnet, block))
        && !quarantined.Any(other => other.Value.Uid != nodeUid && other.Key.Overlaps(block))
        && !owners.Any(owner => owner.Block == block) && !claimed.Any(block.Contains);

    /// <summary>Why an unclaimed address can't be claimed; null if it can.</summary>
    public Rejection? CheckClaim(IpAddress address, string? nodeUid)
    {
        if (subnets.FirstOrDefault(s => s.Cidr.Contains(address)) is not { } subnet)
            return new Rejection(RejectionCode.AddressOutOfRange, $"it is not in {string.Join(", ", subnets.Select(s => s.Cidr))}");
        if (subnet.IsReserved(address))
            return new Rejection(RejectionCode.AddressReserved, $"it is the gateway, an excluded address, or the first or last address of {subnet.Cidr}");
        if (owners.Where(owner => owner.Block.Contains(address)).ToList() is [var (block, node), ..])
            return new Rejection(RejectionCode.AddressInUse, $"it is in {block}, node {node}'s block");
        return quarantined.FirstOrDefault(r => r.Key.Contains(address) && r.Value.Uid != nodeUid) is { Value: not null, Key: var released }
            ? new Rejection(RejectionCode.AddressInUse, $"it is in {released}, which another node released and is still quarantined: try again later")
            : null;
    }

    /// <summary>Explains why no block of an IP family is free: how many are assigned, quarantined or have claimed addresses.</summary>
    public string DescribeExhausted(bool isV6) => string.Join("; ", subnets.Where(subnet => subnet.Cidr.IsV6 == isV6).Select(DescribeExhausted));

    public static string ListNodes(IReadOnlyCollection<NodeName> nodes)
    {
        const int MaxShown = 10;
        var names = string.Join(", ", nodes.Take(MaxShown));
        return $"node{(nodes.Count == 1 ? "" : "s")} {names}{(nodes.Count > MaxShown ? $" and {nodes.Count - MaxShown} more" : "")}";
    }

    private static bool IsBlockOf(NetworkSubnet subnet, Cidr block) => block.PrefixLength == subnet.BlockPrefixLength && subnet.Cidr.Contains(block);

    private static IEnumerable<Cidr> BlocksWith(NetworkSubnet subnet, IEnumerable<IpAddress> addresses) =>
        addresses.Where(subnet.Cidr.Contains).Select(address => new Cidr(address, subnet.BlockPrefixLength));

    private IEnumerable<Cidr> UnusedBlocks(NetworkSubnet subnet)
    {
        var taken = owners.Select(owner => owner.Block).Concat(BlocksWith(subnet, claimed.Concat(quarantined.Keys.Select(block => block.Network)))).ToHashSet();
        for (UInt128 i = 0; i < subnet.BlockCount(); i++)
        {
            var block = subnet.Cidr.Subnet(subnet.BlockPrefixLength, i);
            // Excluded ranges are skipped as a whole, so the search ends long before the end of an IPv6 subnet.
            if (subnet.Excluded.FirstOrDefault(e => e.Contains(block)) is { PrefixLength: > 0 } excluded)
                i = (excluded.Last.Bits - subnet.Cidr.Network.Bits) >> (block.Network.Width - subnet.BlockPrefixLength);
            else if (!taken.Contains(block))
                yield return block;
        }
    }

    private string DescribeExhausted(NetworkSubnet subnet)
    {
        var assigned = owners.Where(owner => subnet.Cidr.Contains(owner.Block)).ToList();
        var released = quarantined.Keys.Count(block => IsBlockOf(subnet, block));
        var withClaims = BlocksWith(subnet, claimed).Except(quarantined.Keys).Except(assigned.Select(owner => owner.Block)).Count();
        return string.Create(CultureInfo.InvariantCulture,
            $"no free /{subnet.BlockPrefixLength} in {subnet.Cidr}: {assigned.Count} of {subnet.BlockCount()} blocks are assigned to ")
            + (assigned.Count == 0 ? "no node" : ListNodes([.. assigned.Select(owner => owner.Node).Distinct().Order()]))
            + (released == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $", {released} are quarantined"))
            + (withClaims == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $", {withClaims} have claimed addresses"))
            + (subnet.Excluded.IsEmpty ? "" : $", {string.Join(", ", subnet.Excluded)} excluded");
    }
}
