using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>Addresses that a node may assign to its pods.</summary>
/// <param name="Subnet">The subnet that the block belongs to; null for a pod CIDR, which is its own subnet.</param>
/// <param name="Claim">NAMESPACE/NAME of the IP claim that reserves this single address; null for an ordinary block.</param>
public sealed record PoolBlock(Cidr Cidr, NetworkSubnet? Subnet,
    [property: Redact(Sensitive.PodKey), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Claim = null)
{
    /// <summary>In a pod CIDR: the network address, the gateway, and the host identity, which is the host's source address towards pods.</summary>
    public const int ReservedInPodCidr = 3;

    /// <summary>Whether no pod may get the address. The last one is usable in IPv6, which has no broadcast address (RFC 4291, section 2).</summary>
    public bool IsReserved(IpAddress address) =>
        Subnet?.IsReserved(address) ?? (address.Bits - Cidr.Network.Bits < ReservedInPodCidr || !Cidr.IsV6 && address == Cidr.Last);

    /// <summary>The number of addresses that are neither reserved nor excluded.</summary>
    public UInt128 CountUsable()
    {
        if (Subnet is not { } subnet)
            return Cidr.Size - UInt128.Min(Cidr.Size, (UInt128)(ReservedInPodCidr + (Cidr.IsV6 ? 0 : 1)));
        var excluded = CidrSets.RemoveNested(subnet.Excluded.Where(Cidr.Overlaps).Select(range => range.Contains(Cidr) ? Cidr : range));
        IpAddress[] reservedAddresses = Cidr.IsV6 ? [subnet.Cidr.Network, subnet.Gateway] : [subnet.Cidr.Network, subnet.Gateway, subnet.Cidr.Last];
        var reserved = reservedAddresses.Distinct().Count(address => Cidr.Contains(address) && !excluded.Any(range => range.Contains(address)));
        return excluded.Aggregate(Cidr.Size - (UInt128)reserved, (remaining, range) => remaining - range.Size);
    }

    /// <summary>The first free address after the one that was assigned last, wrapping around; null if there is none.</summary>
    public IpAddress? NextFit(IpAddress? last, Predicate<IpAddress> isTaken)
    {
        var start = last is { } previous && Cidr.Contains(previous) ? (previous.Bits - Cidr.Network.Bits + 1) % Cidr.Size : 0;
        for (UInt128 i = 0; i < Cidr.Size;)
        {
            var candidate = Cidr.At((start + i) % Cidr.Size);
            if (!IsReserved(candidate) && !isTaken(candidate))
                return candidate;
            // Skip an excluded range as a whole: a search through an IPv6 block address by address would not end.
            i += Subnet?.Excluded.FirstOrDefault(range => range.Contains(candidate)) is { PrefixLength: > 0 } excluded
                ? UInt128.Min(excluded.Last.Bits, Cidr.Last.Bits) - candidate.Bits + 1
                : 1;
        }
        return null;
    }
}
