using System.Net;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>Asks the kernel which entry of which routing table a packet matches, as <c>ip route get fibmatch</c> does. No packet is sent.</summary>
public static class RouteMatch
{
    private const ushort InputLink = 3;

    /// <summary>Matches a packet that this host sends.</summary>
    /// <returns>Null if there is no route, or if a route or a rule drops the packet.</returns>
    public static Route? MatchRoute(this RouteNetlink host, IPAddress destination) => Match(host, destination, null, 0);

    /// <summary>Matches a packet that arrives on a link.</summary>
    /// <returns>Null if there is no route, or if a route, a rule or the reverse path filter drops the packet.</returns>
    public static Route? MatchRoute(this RouteNetlink host, IPAddress destination, IPAddress source, int linkIndex) =>
        Match(host, destination, source, linkIndex);

    private static Route? Match(RouteNetlink host, IPAddress destination, IPAddress? source, int linkIndex)
    {
        ArgumentNullException.ThrowIfNull(host);
        Route? route = null;
        var batch = new NetlinkBatch();
        // A blackhole answers EINVAL, and prohibit EACCES.
        var writer = batch.Add(RouteMessage.Get, 0, $"get route to {destination}", (_, body) => route = RouteMessage.Parse(body, includeCloned: true),
            e => e.Errno is Errno.Invalid or Errno.AccessDenied or Errno.CrossDevice or Errno.NetworkUnreachable or Errno.HostUnreachable);
        RouteMessage.WriteLookup(writer, destination, source, fibMatch: true);
        if (linkIndex != 0)
            writer.U32(InputLink, (uint)linkIndex);
        host.Execute(batch);
        return route?.Kind is RouteKind.Blackhole or RouteKind.Unreachable or RouteKind.Prohibit ? null : route;
    }
}
