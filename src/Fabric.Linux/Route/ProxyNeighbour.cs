using System.Net;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>An IPv6 address for which the kernel answers neighbor solicitations on a link, as <c>ip neighbour add proxy</c> makes it.</summary>
/// <remarks>It takes effect only while the link has the sysctls <c>proxy_ndp</c> and <c>forwarding</c>.</remarks>
/// <param name="Protocol">A number that identifies the entry's owner (NDA_PROTOCOL, Linux 5.0).</param>
public sealed record ProxyNeighbour(int LinkIndex, IPAddress Address, byte Protocol);

/// <summary>Reads and changes <see cref="ProxyNeighbour"/>s (NTF_PROXY and NDA_*, linux/neighbour.h).</summary>
public static class ProxyNeighbours
{
    private const ushort Destination = 1, Protocol = 12;
    private const byte ProxyFlag = 0x08;

    /// <summary>Lists the entries of all links.</summary>
    public static IReadOnlyList<ProxyNeighbour> ListProxies(this RouteNetlink host)
    {
        ArgumentNullException.ThrowIfNull(host);
        return host.Socket.List("list proxy neighbours", NeighbourMessage.Get, writer => writer.Put(HeaderOf(linkIndex: 0)), Parse);
    }

    /// <summary>Adds an entry, or takes over the existing one.</summary>
    public static void AddProxy(this RouteNetlink host, ProxyNeighbour proxy) => Send(host, NeighbourMessage.New, NetlinkBatch.Create, "add", proxy);

    /// <summary>Deletes an entry, if it exists.</summary>
    public static void DeleteProxy(this RouteNetlink host, ProxyNeighbour proxy) => Send(host, NeighbourMessage.Delete, 0, "delete", proxy);

    private static void Send(RouteNetlink host, ushort type, ushort flags, string verb, ProxyNeighbour proxy)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentNullException.ThrowIfNull(proxy);
        var batch = new NetlinkBatch();
        var writer = batch.Add(type, flags, $"{verb} proxy neighbour {proxy.Address} on link {proxy.LinkIndex}",
            isIgnorable: e => type == NeighbourMessage.Delete && e.IsNotFound);
        writer.Put(HeaderOf(proxy.LinkIndex));
        writer.Address(Destination, proxy.Address);
        writer.U8(Protocol, proxy.Protocol);
        host.Execute(batch);
    }

    private static NeighbourMessage.Header HeaderOf(int linkIndex) => new() { Family = Libc.AfInet6, Index = linkIndex, Flags = ProxyFlag };

    private static ProxyNeighbour? Parse(ReadOnlySpan<byte> body)
    {
        // A kernel without IPv6 answers with the other families' entries.
        if (NeighbourMessage.Parse(body) is not { } entry || body[0] != Libc.AfInet6)
            return null;
        var proxy = new ProxyNeighbour(entry.LinkIndex, entry.Address, 0);
        var attributes = NetlinkAttributes.AfterHeader(body, NeighbourMessage.HeaderLength);
        while (attributes.Next())
        {
            if (attributes.Type == Protocol && attributes.Value is [var protocol])
                proxy = proxy with { Protocol = protocol };
        }
        return proxy;
    }
}
