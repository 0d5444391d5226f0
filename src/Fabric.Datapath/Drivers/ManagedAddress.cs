using System.Net;
using Fabric.Linux.Route;

namespace Fabric.Datapath.Drivers;

/// <summary>What a floating address looks like in the kernel. Whoever reads the machine's own addresses leaves such ones out.</summary>
public static class ManagedAddress
{
    /// <summary>The bit of the packet mark that a connection's first packet to such an address has while destination NAT is applied.</summary>
    public const uint PacketMark = 0x0040_0000;

    /// <summary>
    /// The metric for a route to the address's subnet. There is no such route, so the kernel only keeps the number. <c>ip address</c> prints it as 64177.
    /// </summary>
    private const uint Mark = 0xFAB1;

    /// <summary>Whether the cluster has placed the address here.</summary>
    public static bool Is(InterfaceAddress address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return address is { Metric: Mark, ValidFor: not null };
    }

    /// <summary>As the machine holds it: alone in its subnet, and never the source of the machine's own packets.</summary>
    public static InterfaceAddress On(Link link, IPAddress address, TimeSpan validFor) => new()
    {
        LinkIndex = link.Index,
        Address = address,
        PrefixLength = address.GetAddressBytes().Length * 8,
        // Duplicate address detection would delay it by a second. The cluster knows that nobody else has it.
        Flags = AddressFlags.NoPrefixRoute | AddressFlags.NoDad,
        IsDeprecated = true,
        ValidFor = validFor,
        Metric = Mark,
    };
}
