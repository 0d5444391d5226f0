using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Validates a subnet that is to be divided into per-node address blocks.</summary>
public static class SubnetRules
{
    /// <returns>What is wrong with it, or null.</returns>
    public static string? Validate(NetworkSubnet subnet)
    {
        var cidr = subnet.Cidr;
        // A block needs room for pods in addition to the network address and the gateway.
        var maxPrefixLength = cidr.Network.Width - 2;
        var length = subnet.BlockPrefixLength;
        if (SpecialRanges.FirstOrDefault(s => s.Overlaps(cidr)) is { PrefixLength: > 0 } special)
            return $"{cidr} overlaps {special}, which is not for pods' addresses (RFC 6890)";
        if (length < cidr.PrefixLength || length > maxPrefixLength)
            return $"the block prefix length in {cidr} must be {cidr.PrefixLength} to {maxPrefixLength}, not {length}";
        if (!cidr.Contains(subnet.Gateway) || subnet.Gateway == cidr.Network || !cidr.IsV6 && subnet.Gateway == cidr.Last)
            return $"the gateway {subnet.Gateway} is not a host address in {cidr}";
        return subnet.Excluded.Where(e => !cidr.Contains(e)).Select(e => $"excluded addresses must be in {cidr}, not {e}").FirstOrDefault();
    }

    /// <summary>Special-purpose ranges: "this network", loopback, link-local, multicast and reserved.</summary>
    private static ImmutableArray<Cidr> SpecialRanges { get; } =
    [
        Cidr.Parse("0.0.0.0/8"), Cidr.Parse("127.0.0.0/8"), Cidr.Parse("169.254.0.0/16"), Cidr.Parse("224.0.0.0/3"),
        Cidr.Parse("::/8"), Cidr.Parse("fe80::/10"), Cidr.Parse("ff00::/8"),
    ];
}
