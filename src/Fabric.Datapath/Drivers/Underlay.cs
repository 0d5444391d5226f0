using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Discovers the node's underlay addresses and MTU.</summary>
public static class Underlay
{
    private const int Ipv6AddressPreferences = 72, PreferPublicAddress = 2; // linux/in6.h

    /// <inheritdoc cref="FindDefaultAddress"/>
    /// <exception cref="AgentException">There is no default route.</exception>
    public static ImmutableArray<IpAddress> DefaultAddress() =>
        FindDefaultAddress() is { } found ? [found]
        : throw new AgentException("--underlay-address is not set, and there is neither an IPv4 nor an IPv6 default route to take it from");

    /// <summary>The source address of the IPv4 default route; without one, that of the IPv6 default route. No packet is sent.</summary>
    public static IpAddress? FindDefaultAddress() => SourceTo(PathMtu.ExternalV4) ?? SourceTo(PathMtu.ExternalV6);

    /// <summary>Chooses the VTEP addresses from a Node object's addresses: the first local one of each IP family, IPv4 first.</summary>
    public static ImmutableArray<IpAddress> ChooseVteps(IEnumerable<IpAddress> nodeAddresses, Func<IpAddress, bool> isLocal) =>
        [.. nodeAddresses.Where(isLocal).GroupBy(a => a.IsV6).OrderBy(g => g.Key).Select(g => g.First())];

    /// <summary>Whether an interface in this network namespace has the address. Virtual IPs do not count.</summary>
    public static bool IsLocalAddress(IpAddress address)
    {
        using var netlink = RouteNetlink.Open();
        return LinkIndexOf(address, netlink) is not null;
    }

    /// <summary>The smallest path MTU from these addresses to the peers.</summary>
    /// <param name="peers">The VTEPs that are known.</param>
    /// <exception cref="AgentException">No interface holds one of the addresses.</exception>
    public static UnderlayMtu FindMtu(ImmutableArray<IpAddress> addresses, IReadOnlyCollection<IpAddress> peers)
    {
        using var netlink = RouteNetlink.Open();
        var paths = new PathMtu(netlink);
        UnderlayMtu[] mtus =
        [
            .. addresses.Select(a => paths.FindMtu(a, LinkIndexOf(a, netlink)
                ?? throw new AgentException($"--underlay-address {a} is not an address of this machine"), peers)),
        ];
        return new UnderlayMtu(
            mtus.Select(m => m.Smallest).MinBy(w => w.MtuBytes)!, mtus.Select(m => m.Largest).MinBy(w => w.MtuBytes)!,
            mtus.Any(m => m.HasKnownPeers));
    }

    /// <summary>Whether routing would give packets to the peers another source than these addresses.</summary>
    public static bool NeedsExplicitSource(ImmutableArray<IpAddress> addresses, IReadOnlyCollection<IpAddress> peers)
    {
        using var netlink = RouteNetlink.Open();
        var paths = new PathMtu(netlink);
        return addresses.Any(a => paths.UsesOtherSource(a, peers));
    }

    private static int? LinkIndexOf(IpAddress address, RouteNetlink netlink) =>
        netlink.ListAddresses().FirstOrDefault(a => IpAddress.From(a.Address) == address && !ManagedAddress.IsVirtualIp(a))?.LinkIndex;

    private static IpAddress? SourceTo(IPAddress destination)
    {
        try
        {
            using var socket = new Socket(destination.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            // Peers use the address for the node's lifetime, so avoid a temporary address (RFC 8981), which expires after a day.
            if (destination.AddressFamily == AddressFamily.InterNetworkV6)
                socket.SetRawSocketOption((int)SocketOptionLevel.IPv6, Ipv6AddressPreferences, BitConverter.GetBytes(PreferPublicAddress));
            // Connecting a datagram socket only looks up the route.
            socket.Connect(destination, 9);
            var source = ((IPEndPoint)socket.LocalEndPoint!).Address;
            return source.IsIPv6LinkLocal ? null : IpAddress.From(source);
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
