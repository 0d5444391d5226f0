using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>Addresses that no Service or endpoint may have: a packet to them would reach the node itself, or many hosts.</summary>
internal static class SpecialAddress
{
    private static readonly (Cidr Block, string Name)[] Blocks =
    [
        (Cidr.Parse("0.0.0.0/8"), "an unspecified address"), (Cidr.Parse("::/128"), "an unspecified address"),
        (Cidr.Parse("127.0.0.0/8"), "a loopback address"), (Cidr.Parse("::1/128"), "a loopback address"),
        (Cidr.Parse("169.254.0.0/16"), "a link-local address"), (Cidr.Parse("fe80::/10"), "a link-local address"),
        (Cidr.Parse("224.0.0.0/4"), "a multicast address"), (Cidr.Parse("ff00::/8"), "a multicast address"),
        (Cidr.Parse("255.255.255.255/32"), "the broadcast address"), (Cidr.Parse("::ffff:0:0/96"), "an IPv4 address written as IPv6"),
    ];

    /// <returns>Null for an ordinary address.</returns>
    public static string? NameOf(IpAddress address)
    {
        foreach (var (block, name) in Blocks)
        {
            if (block.Contains(address))
                return name;
        }
        return null;
    }
}
