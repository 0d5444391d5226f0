using System.Net;
using Fabric.Linux.Route;

namespace Fabric.Datapath.Drivers;

/// <summary>How a virtual IP is represented in the kernel. Code that reads the host's own addresses skips these.</summary>
public static class ManagedAddress
{
    /// <summary>
    /// The packet mark bit that a packet to a virtual IP carries through the host's NAT chains. The portmap plugin is configured to skip marked packets,
    /// so that a hostPort does not take over a Service's port.
    /// </summary>
    public const uint PacketMark = 0x0040_0000;

    /// <summary>
    /// The address metric that marks a virtual IP. It has no other effect, because there is no prefix route. <c>ip address</c> prints it as 64177.
    /// </summary>
    private const uint MarkerMetric = 0xFAB1;

    /// <summary>Whether the address is a virtual IP that the cluster has assigned to this node.</summary>
    public static bool IsVirtualIp(InterfaceAddress address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return address is { Metric: MarkerMetric, ValidFor: not null };
    }

    /// <summary>The address as configured on the host: with a full-length prefix, and never the source of the host's own packets.</summary>
    public static InterfaceAddress Create(Link link, IPAddress address, TimeSpan validFor) => new()
    {
        LinkIndex = link.Index,
        Address = address,
        PrefixLength = address.GetAddressBytes().Length * 8,
        // Duplicate address detection would add a second of delay. The cluster knows that no other node has the address.
        Flags = AddressFlags.NoPrefixRoute | AddressFlags.NoDad,
        IsDeprecated = true,
        ValidFor = validFor,
        Metric = MarkerMetric,
    };
}
