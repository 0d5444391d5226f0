using System.Net;
using Fabric.Entities;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Finds the MTU and source address of the paths to peers by route lookups.</summary>
internal sealed class PathMtu(RouteNetlink netlink)
{
    private static readonly UnderlayPath Ethernet = new(1500, "the Ethernet default, because this host has no external route yet (MTU 1500)");

    private readonly Dictionary<int, Link> _links = netlink.ListLinks().ToDictionary(l => l.Index);

    /// <summary>A documentation address (RFC 5737, RFC 3849). Looking it up finds the default route.</summary>
    public static IPAddress ExternalV4 { get; } = IPAddress.Parse("192.0.2.1");

    /// <inheritdoc cref="ExternalV4"/>
    public static IPAddress ExternalV6 { get; } = IPAddress.Parse("2001:db8::1");

    /// <summary>The MTU of the paths to the peers. While no peer is known, the MTUs of the likely paths.</summary>
    /// <param name="localAddress">An address of this host.</param>
    /// <param name="linkIndex">The index of the interface that has the address.</param>
    public UnderlayMtu FindMtu(IpAddress localAddress, int linkIndex, IEnumerable<IpAddress> peers)
    {
        UnderlayPath[] peerPaths = [.. peers.Where(p => p.IsV6 == localAddress.IsV6).Select(p => PathTo(p.ToIPAddress(), localAddress)).OfType<UnderlayPath>()];
        if (peerPaths.MinBy(w => w.MtuBytes) is { } smallest)
            return new UnderlayMtu(smallest, smallest, HasKnownPeers: true);
        UnderlayPath[] candidates =
            [.. new[] { PathTo(localAddress.IsV6 ? ExternalV6 : ExternalV4, localAddress), DevicePath(linkIndex) }.OfType<UnderlayPath>()];
        // An address on lo without a default route means a routed underlay, where any route may be the path to a peer.
        if (candidates.Length == 0)
            candidates = [.. netlink.ListRoutes(localAddress.ToIPAddress().AddressFamily).Select(RoutePath).OfType<UnderlayPath>()];
        return candidates.Length == 0
            ? new UnderlayMtu(Ethernet, Ethernet, HasKnownPeers: false)
            : new UnderlayMtu(candidates.MinBy(w => w.MtuBytes)!, candidates.MaxBy(w => w.MtuBytes)!, HasKnownPeers: false);
    }

    /// <summary>Whether routing would choose another source address for any peer, or for the default route while no peer is known.</summary>
    public bool UsesOtherSource(IpAddress localAddress, IEnumerable<IpAddress> peers)
    {
        IPAddress[] destinations = [.. peers.Where(p => p.IsV6 == localAddress.IsV6).Select(p => p.ToIPAddress())];
        return (destinations.Length > 0 ? destinations : [localAddress.IsV6 ? ExternalV6 : ExternalV4])
            .Any(peer => SourceTo(peer) is { } source && source != localAddress);
    }

    private IpAddress? SourceTo(IPAddress destination)
    {
        try
        {
            return netlink.FindRoute(destination)?.Source is { } source ? IpAddress.From(source) : null;
        }
        catch (NetlinkException)
        {
            return null;
        }
    }

    private UnderlayPath? PathTo(IPAddress destination, IpAddress localAddress)
    {
        try
        {
            return netlink.FindRoute(destination, localAddress.ToIPAddress()) is { } route ? RoutePath(route) : null;
        }
        catch (NetlinkException)
        {
            // The lookup fails for a blackhole or prohibit route.
            return null;
        }
    }

    private UnderlayPath? RoutePath(Route route)
    {
        if (route.Kind != RouteKind.Unicast || DevicePath(route.LinkIndex) is not { } device)
            return null;
        if (route.MtuBytes is { } mtu && mtu < device.MtuBytes)
            return new UnderlayPath(mtu, $"the route {Format(route)} (MTU {mtu})");
        return device;
    }

    /// <returns>Null for the loopback and gateway devices, which are not part of the underlay.</returns>
    private UnderlayPath? DevicePath(int device) =>
        _links.TryGetValue(device, out var link) && (link.Flags & LinkFlags.Loopback) == 0 && link.Name != GatewayLayout.Device.Value
            ? new UnderlayPath(link.MtuBytes, $"{link.Name} (MTU {link.MtuBytes})")
            : null;

    private string Format(Route route) =>
        $"to {route.Destination}{(route.Gateway is { } gateway ? $" via {gateway}" : "")} dev {_links[route.LinkIndex].Name}";
}

/// <summary>A device or route by which packets leave the underlay address.</summary>
/// <param name="Name">For the operator: <c>eth0 (MTU 1500)</c>.</param>
public sealed record UnderlayPath(int MtuBytes, string Name);

/// <summary>How large the packets between this node and its peers may be.</summary>
/// <param name="Smallest">The path with the smallest MTU.</param>
/// <param name="Largest">The candidate path with the largest MTU. Once a peer is known, this is the same as <paramref name="Smallest"/>.</param>
/// <param name="HasKnownPeers">Whether these are the paths to known peers, rather than estimates.</param>
public sealed record UnderlayMtu(UnderlayPath Smallest, UnderlayPath Largest, bool HasKnownPeers);
