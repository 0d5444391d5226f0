using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

public sealed partial class RouteNetlink
{
    /// <summary>Adds an address, or updates flags and lifetime of the same one.</summary>
    public void ReplaceAddress(InterfaceAddress address) => Request(
        AddressMessage.New, NetlinkBatch.Create | NetlinkBatch.Replace, DescribeAdd(address),
        writer => AddressMessage.Write(writer, address));

    /// <summary>Deletes an address.</summary>
    /// <returns>False when the link did not have it.</returns>
    public bool DeleteAddress(InterfaceAddress address) => TryDelete(AddressMessage.Delete, $"delete address {Describe(address)} of link {address.LinkIndex}",
        writer => AddressMessage.Write(writer, address));

    /// <summary>Lists addresses of both families, of one link or (0) of all.</summary>
    public IReadOnlyList<InterfaceAddress> ListAddresses(int linkIndex = 0) => _socket.List(
        "list addresses", AddressMessage.Get, writer => AddressMessage.WriteList(writer, linkIndex),
        // Kernels before 4.20 ignore the dump's filter.
        body => AddressMessage.Parse(body) is { } address && (linkIndex == 0 || address.LinkIndex == linkIndex) ? address : null);

    /// <summary>Adds a route, or replaces the one of the same destination, table and metric.</summary>
    public void ReplaceRoute(Route route) => Request(
        RouteMessage.New, NetlinkBatch.Create | NetlinkBatch.Replace, $"replace {Describe(route)}",
        writer => RouteMessage.Write(writer, route, deleting: false));

    /// <summary>Deletes the route that has the given properties.</summary>
    /// <returns>False when there was none.</returns>
    public bool DeleteRoute(Route route) => TryDelete(
        RouteMessage.Delete, $"delete {Describe(route)}", writer => RouteMessage.Write(writer, route, deleting: true));

    /// <summary>Lists routes of one family, of one table or (null) all, of one link or (null) all.</summary>
    /// <remarks>A route with several next hops is listed with link 0.</remarks>
    public IReadOnlyList<Route> ListRoutes(
        AddressFamily family, uint? table = Route.MainTable, int? linkIndex = null)
    {
        var code = FamilyCode(family);
        try
        {
            return _socket.List(
                "list routes", RouteMessage.Get, writer => RouteMessage.WriteList(writer, code, table, linkIndex),
                // Kernels before 4.20 ignore the dump's filter.
                body => RouteMessage.Parse(body) is { } route && (table is null || route.Table == table)
                    && (linkIndex is null || route.LinkIndex == 0 || route.LinkIndex == linkIndex) ? route : null);
        }
        catch (NetlinkException exception) when (exception.IsNotFound)
        {
            // The table does not exist yet: the kernel creates it with its first route.
            return [];
        }
    }

    /// <summary>Returns the route that a packet of this host takes, as <c>ip route get DESTINATION from SOURCE</c> does.</summary>
    /// <remarks>
    /// Its MTU is that of the routing table. A path MTU that the kernel has learned (RFC 1191) is ignored, because it expires after
    /// minutes.
    /// </remarks>
    /// <param name="destination">Where the packet goes.</param>
    /// <param name="source">An address of this host; null: the kernel chooses, and the answer's source says which.</param>
    /// <returns>Null if the destination is unreachable.</returns>
    public Route? FindRoute(IPAddress destination, IPAddress? source = null)
    {
        var (route, isLearned) = LookUp(destination, source, fibMatch: false);
        return isLearned ? route! with { MtuBytes = LookUp(destination, source, fibMatch: true).Route?.MtuBytes } : route;
    }

    /// <summary>Returns the entry of a routing table that a packet of this host matches, as <c>ip route get fibmatch</c> does.</summary>
    /// <returns>Null if there is none, or if a route or a rule rejects the packet.</returns>
    public Route? FindRouteEntry(IPAddress destination)
    {
        try
        {
            return LookUp(destination, null, fibMatch: true).Route;
        }
        catch (NetlinkException exception) when (exception.Errno is Errno.Invalid or Errno.AccessDenied)
        {
            // These are the errors of "blackhole" and "prohibit".
            return null;
        }
    }

    /// <summary>Adds or replaces a neighbour entry.</summary>
    public void ReplaceNeighbour(Neighbour neighbour) => Request(
        NeighbourMessage.New, NetlinkBatch.Create | NetlinkBatch.Replace, $"replace {Describe(neighbour)}",
        writer => NeighbourMessage.Write(writer, neighbour));

    /// <summary>Deletes a neighbour entry.</summary>
    /// <returns>False when there was none.</returns>
    public bool DeleteNeighbour(int linkIndex, IPAddress address)
    {
        var neighbour = new Neighbour { LinkIndex = linkIndex, Address = address, State = NeighbourStates.None };
        return TryDelete(
            NeighbourMessage.Delete, $"delete {Describe(neighbour)}", writer => NeighbourMessage.Write(writer, neighbour));
    }

    /// <summary>Lists the neighbour entries of one family, of one link or (0) of all.</summary>
    public IReadOnlyList<Neighbour> ListNeighbours(AddressFamily family, int linkIndex = 0)
    {
        var code = FamilyCode(family);
        return _socket.List(
            "list neighbours", NeighbourMessage.Get, writer => NeighbourMessage.WriteList(writer, code, linkIndex),
            // Kernels before 4.20 ignore the dump's filter.
            body => NeighbourMessage.Parse(body) is { } neighbour && (linkIndex == 0 || neighbour.LinkIndex == linkIndex) ? neighbour : null);
    }

    internal static string DescribeAdd(InterfaceAddress address) =>
        $"add address {Describe(address)} to link {address.LinkIndex}";

    internal static string Describe(Route route) =>
        $"route {route.Destination}{(route.Gateway is null ? "" : $" via {route.Gateway}")} on link {route.LinkIndex}"
        + (route.Table == Route.MainTable ? "" : $" in table {route.Table}");

    private static string Describe(InterfaceAddress address) => $"{address.Address}/{address.PrefixLength}";

    private static string Describe(Neighbour neighbour) => $"neighbour {neighbour.Address} on link {neighbour.LinkIndex}";

    private static byte FamilyCode(AddressFamily family) => family switch
    {
        AddressFamily.InterNetwork => Libc.AfInet,
        AddressFamily.InterNetworkV6 => Libc.AfInet6,
        _ => throw new ArgumentOutOfRangeException(nameof(family), family, "neither IPv4 nor IPv6"),
    };

    private (Route? Route, bool IsLearned) LookUp(IPAddress destination, IPAddress? source, bool fibMatch)
    {
        (Route? Route, bool IsLearned) found = default;
        var batch = new NetlinkBatch();
        var operation = $"get route to {destination}{(source is null ? "" : $" from {source}")}";
        RouteMessage.WriteLookup(
            batch.Add(RouteMessage.Get, 0, operation,
                (_, body) => found = (RouteMessage.Parse(body, includeCloned: true), RouteMessage.HasLearnedMtu(body))),
            destination, source, fibMatch);
        try
        {
            _socket.Execute(batch);
        }
        catch (NetlinkException exception) when (exception.Errno is Errno.NetworkUnreachable or Errno.HostUnreachable)
        {
            return default;
        }
        return found;
    }

    private bool TryDelete(ushort type, string operation, Action<NetlinkWriter> write)
    {
        try
        {
            Request(type, 0, operation, write);
            return true;
        }
        catch (NetlinkException exception) when (exception.IsNotFound)
        {
            return false;
        }
    }
}
