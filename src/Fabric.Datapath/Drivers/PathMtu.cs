using System.Net;
using Fabric.Entities;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Finds the ways that packets take from this node's addresses, by the kernel's routing.</summary>
internal sealed class PathMtu(RouteNetlink netlink)
{
    private static readonly UnderlayPath Ethernet = new(1500, "Ethernet, since no route leads out of this machine yet (MTU 1500)");

    private readonly Dictionary<int, Link> _links = netlink.ListLinks().ToDictionary(l => l.Index);

    /// <summary>Addresses for documentation (RFC 5737, RFC 3849): what leads there is the default route.</summary>
    public static IPAddress FarV4 { get; } = IPAddress.Parse("192.0.2.1");

    /// <inheritdoc cref="FarV4"/>
    public static IPAddress FarV6 { get; } = IPAddress.Parse("2001:db8::1");

    /// <summary>The largest packet that fits on the ways to the peers; while no peer is known, on the ways that may lead to one.</summary>
    /// <param name="own">An address of this machine.</param>
    /// <param name="holder">The interface that holds it.</param>
    public UnderlayMtu Mtu(IpAddress own, int holder, IEnumerable<IpAddress> peers)
    {
        UnderlayPath[] known = [.. peers.Where(p => p.IsV6 == own.IsV6).Select(p => To(p.ToNet(), own)).OfType<UnderlayPath>()];
        if (known.MinBy(w => w.MtuBytes) is { } narrowest)
            return new UnderlayMtu(narrowest, narrowest, IsToPeers: true);
        UnderlayPath[] likely = [.. new[] { To(own.IsV6 ? FarV6 : FarV4, own), Through(holder) }.OfType<UnderlayPath>()];
        // An address on lo without a default route means a routed network, where the way may lead through any neighbour.
        if (likely.Length == 0)
            likely = [.. netlink.ListRoutes(own.ToNet().AddressFamily).Select(By).OfType<UnderlayPath>()];
        return likely.Length == 0
            ? new UnderlayMtu(Ethernet, Ethernet, IsToPeers: false)
            : new UnderlayMtu(likely.MinBy(w => w.MtuBytes)!, likely.MaxBy(w => w.MtuBytes)!, IsToPeers: false);
    }

    /// <summary>Whether packets to one of the peers, or while none is known to one that may come, would leave from another address of this machine.</summary>
    public bool LeaveFromAnother(IpAddress own, IEnumerable<IpAddress> peers)
    {
        IPAddress[] known = [.. peers.Where(p => p.IsV6 == own.IsV6).Select(p => p.ToNet())];
        return (known.Length > 0 ? known : [own.IsV6 ? FarV6 : FarV4]).Any(peer => SourceTo(peer) is { } source && source != own);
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

    private UnderlayPath? To(IPAddress destination, IpAddress own)
    {
        try
        {
            return netlink.FindRoute(destination, own.ToNet()) is { } route ? By(route) : null;
        }
        catch (NetlinkException)
        {
            // The lookup fails if the route drops or prohibits.
            return null;
        }
    }

    private UnderlayPath? By(Route route) =>
        route.Kind != RouteKind.Unicast || Through(route.LinkIndex) is not { } device ? null
        : route.MtuBytes is { } mtu && mtu < device.MtuBytes ? new UnderlayPath(mtu, $"the route {Text(route)} (MTU {mtu})")
        : device;

    /// <returns>Null for a device that leads to no other machine: the loopback device and the pods' gateway.</returns>
    private UnderlayPath? Through(int device) =>
        _links.TryGetValue(device, out var link) && (link.Flags & LinkFlags.Loopback) == 0 && link.Name != GatewayShape.Device.Value
            ? new UnderlayPath(link.MtuBytes, $"{link.Name} (MTU {link.MtuBytes})")
            : null;

    private string Text(Route route) =>
        $"to {route.Destination}{(route.Gateway is { } gateway ? $" via {gateway}" : "")} dev {_links[route.LinkIndex].Name}";
}

/// <summary>A device or route by which packets leave the underlay address.</summary>
/// <param name="Name">For the operator: <c>eth0 (MTU 1500)</c>.</param>
public sealed record UnderlayPath(int MtuBytes, string Name);

/// <summary>How large the packets between this node and its peers may be.</summary>
/// <param name="Narrowest">A packet that fits here fits on every way to the peers.</param>
/// <param name="Widest">A packet that does not fit here fits on none. Once a peer is known, this is the same as the narrowest.</param>
/// <param name="IsToPeers">Whether these ways lead to known peers, and not only to possible ones.</param>
public sealed record UnderlayMtu(UnderlayPath Narrowest, UnderlayPath Widest, bool IsToPeers);
