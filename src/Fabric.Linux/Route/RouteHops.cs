using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>Reads routes with the links of all their next hops (RTA_MULTIPATH, linux/rtnetlink.h).</summary>
public static class RouteHops
{
    private const ushort Multipath = 9;

    /// <summary>The size of <c>struct rtnexthop</c>, which has its total length at byte 0, and its link's index at byte 4.</summary>
    private const int HopHeaderLength = 8;

    /// <summary>Lists the routes of all tables. A route with several next hops is listed once for each, with that hop's link.</summary>
    public static IReadOnlyList<Route> ListRoutesByHop(this RouteNetlink host, AddressFamily family)
    {
        ArgumentNullException.ThrowIfNull(host);
        var code = (byte)(family == AddressFamily.InterNetworkV6 ? Libc.AfInet6 : Libc.AfInet);
        var routes = host.Socket.List("list routes", RouteMessage.Get, writer => RouteMessage.WriteList(writer, code, null, null), Parse);
        return [.. routes.SelectMany(hops => hops)];
    }

    private static List<Route>? Parse(ReadOnlySpan<byte> body)
    {
        if (RouteMessage.Parse(body) is not { } route)
            return null;
        var routes = new List<Route>();
        var attributes = NetlinkAttributes.AfterHeader(body, RouteMessage.HeaderLength);
        while (attributes.Next())
        {
            for (var hops = attributes.Type == Multipath ? attributes.Value : []; hops.Length >= HopHeaderLength;)
            {
                routes.Add(route with { LinkIndex = MemoryMarshal.Read<int>(hops[4..]) });
                hops = hops[Math.Clamp(MemoryMarshal.Read<ushort>(hops), HopHeaderLength, hops.Length)..];
            }
        }
        return routes.Count > 0 ? routes : [route];
    }
}
