using System.Collections.Immutable;
using System.Net;
using Fabric.Entities;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Reads the addresses in this network namespace at which pods reach the host itself.</summary>
public static class LocalAddresses
{
    // The interfaces are published in the node's lease, whose size is limited.
    private const int MaxInterfaces = 32, MaxAddresses = 96;

    /// <summary>Dummy devices to which kube-proxy (IPVS) and kube-router bind all Service addresses. These are not the node's own addresses.</summary>
    private static readonly string[] ServiceDevices = ["kube-ipvs0", "kube-dummy-if"];

    /// <exception cref="NetlinkException">The netlink request failed.</exception>
    public static ImmutableArray<IpAddress> Read()
    {
        using var netlink = RouteNetlink.Open();
        var serviceLinks = netlink.ListLinks().Where(IsServiceDevice).Select(link => link.Index).ToHashSet();
        return [.. netlink.ListAddresses().Where(a => !serviceLinks.Contains(a.LinkIndex) && IsNodeAddress(a)).Select(a => IpAddress.From(a.Address))];
    }

    /// <summary>The interfaces that have an address or could announce a virtual IP, without those of pods and Services.</summary>
    /// <exception cref="NetlinkException">The netlink request failed.</exception>
    public static ImmutableArray<NodeInterface> ReadInterfaces()
    {
        using var netlink = RouteNetlink.Open();
        // Temporary IPv6 addresses (RFC 8981) change daily, and are never a destination.
        var addresses = netlink.ListAddresses()
            .Where(a => IsNodeAddress(a) && !(a.Address.GetAddressBytes().Length == 16 && a.Flags.HasFlag(AddressFlags.Secondary)))
            .Take(MaxAddresses).ToLookup(a => a.LinkIndex);
        return
        [
            .. netlink.ListLinks().Where(l => !IsServiceDevice(l) && !IsPodDevice(l) && (addresses.Contains(l.Index) || CouldAnnounce(l)))
                .OrderBy(l => !addresses.Contains(l.Index)).ThenBy(l => l.Index).Take(MaxInterfaces)
                .Select(l => new NodeInterface(l.Name, l.IsLowerUp, [.. addresses[l.Index].Select(a => IpAddress.From(a.Address)).Order()],
                    IsLoopback(l) ? [] : [.. addresses[l.Index].Select(SubnetOf).Where(s => s.Size > 1).Distinct().Order()])),
        ];

        static bool IsPodDevice(Link link) =>
            link.Name == GatewayLayout.Device.Value || link.Group is LinkReaper.RemovalGroup or LinuxKernel.HostGroup || LinkAlias.TryParse(link.Alias, out _);

        static bool CouldAnnounce(Link link) => link is { IsLowerUp: true, MasterIndex: 0 } && !IsLoopback(link);

        static bool IsLoopback(Link link) => link.Flags.HasFlag(LinkFlags.Loopback);

        static Cidr SubnetOf(InterfaceAddress address) => new(IpAddress.From(address.Address), address.PrefixLength);
    }

    // An IPv6 link-local address is not routed (RFC 4291, 2.5.6).
    private static bool IsNodeAddress(InterfaceAddress address) =>
        !ManagedAddress.IsVirtualIp(address) && !IPAddress.IsLoopback(address.Address) && !address.Address.IsIPv6LinkLocal;

    /// <summary>Whether the link is a dummy device for Service addresses.</summary>
    public static bool IsServiceDevice(Link link) => ServiceDevices.Contains(link.Name);
}
