using System.Globalization;
using System.Net;
using Fabric.Linux.Route;

namespace Fabric.Datapath.Drivers;

/// <summary>How a virtual IP is represented in the kernel. Code that reads the host's own addresses skips these.</summary>
/// <remarks>
/// No program may take a virtual IP for the node's address. The kubelet and k3s take the first address of the default route's interface, whatever its scope,
/// and the kernel lists narrow scopes and new IPv6 addresses first. Talos takes the lowest address of all devices that are up, and IPv6 has no way to narrow
/// an address's scope. So each announcing interface has a holding device for its virtual IPs, which stays down.
/// </remarks>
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

    /// <summary>A holding device's name is this, followed by the index of the announcing interface.</summary>
    private const string DevicePrefix = "fabvip";

    private static readonly IPAddress s_peerV6 = IPAddress.Parse("fe80::fab:1");

    /// <summary>Whether the address is a virtual IP that the cluster has assigned to this node.</summary>
    public static bool IsVirtualIp(InterfaceAddress address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return address is { Metric: MarkerMetric, ValidFor: not null };
    }

    /// <summary>The name of the device that holds the virtual IPs of an announcing interface.</summary>
    public static string HoldingDeviceOf(Link link) => string.Create(CultureInfo.InvariantCulture, $"{DevicePrefix}{link.Index}");

    public static bool IsHoldingDevice(Link device) => AnnouncingIndexOf(device) != device.Index;

    /// <summary>The index of the interface that announces a device's virtual IPs. That is the device itself, unless it is a holding device.</summary>
    public static int AnnouncingIndexOf(Link device) => device.Name.StartsWith(DevicePrefix, StringComparison.Ordinal)
        && int.TryParse(device.Name.AsSpan(DevicePrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : device.Index;

    /// <summary>The address as configured on the host: with a full-length prefix, and never the source of the host's own packets.</summary>
    /// <param name="device">A holding device, or an interface that answers only for its own addresses.</param>
    public static InterfaceAddress Create(Link device, IPAddress address, TimeSpan validFor)
    {
        var bytes = address.GetAddressBytes();
        var (isV6, isHeld) = (bytes.Length == 16, IsHoldingDevice(device));
        return new InterfaceAddress
        {
            LinkIndex = device.Index,
            Address = address,
            PrefixLength = bytes.Length * 8,
            // On an interface, only the global scope puts it behind the node's address.
            Scope = isHeld && !isV6 ? AddressScope.Host : AddressScope.Universe,
            // Talos reads the peer instead of the address, and skips link-local and loopback ones. IPv4 addresses with one peer would be deleted together.
            Peer = isHeld ? null : isV6 ? s_peerV6 : new IPAddress([127, bytes[1], bytes[2], bytes[3]]),
            // Duplicate address detection would add a second of delay. The cluster knows that no other node has the address.
            Flags = AddressFlags.NoPrefixRoute | AddressFlags.NoDad,
            IsDeprecated = true,
            ValidFor = validFor,
            Metric = MarkerMetric,
        };
    }
}
