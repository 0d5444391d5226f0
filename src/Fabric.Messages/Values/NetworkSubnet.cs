using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>A virtual network's addresses of one family.</summary>
/// <param name="Gateway">A virtual address that no pod or host owns. Fabric answers ARP and neighbor discovery for it.</param>
/// <param name="Excluded">The ranges that no pod gets an address from. A single address is a /32 or /128.</param>
/// <param name="BlockPrefixLength">The prefix length of the blocks that nodes take from the subnet.</param>
public sealed record NetworkSubnet(Cidr Cidr, IpAddress Gateway, ImmutableArray<Cidr> Excluded, int BlockPrefixLength)
{
    /// <summary>Whether the address is unavailable to pods: the network address, the IPv4 broadcast address, the gateway, or an excluded one.</summary>
    public bool IsReserved(IpAddress address) =>
        address == Cidr.Network || address == Gateway || !Cidr.IsV6 && address == Cidr.Last || Excluded.Any(e => e.Contains(address));

    /// <summary>The number of blocks in the subnet.</summary>
    public UInt128 BlockCount() => UInt128.One << (BlockPrefixLength - Cidr.PrefixLength);

    // Records compare immutable arrays by reference.
    public bool Equals(NetworkSubnet? other) => other is not null && Cidr == other.Cidr && Gateway == other.Gateway
        && BlockPrefixLength == other.BlockPrefixLength && Excluded.SequenceEqual(other.Excluded);

    public override int GetHashCode() => HashCode.Combine(Cidr, Gateway, BlockPrefixLength, Excluded.Length);

    public override string ToString() => $"{Cidr} (gateway {Gateway}, blocks of /{BlockPrefixLength}"
        + $"{(Excluded.IsEmpty ? "" : $", without {string.Join(", ", Excluded)}")})";
}
