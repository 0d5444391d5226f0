using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>The wire form of routes (struct rtmsg and RTA_*, linux/rtnetlink.h).</summary>
internal static class RouteMessage
{
    public const ushort New = 24, Delete = 25, Get = 26;
    public const int HeaderLength = 12;

    private const ushort Destination = 1, SourceOfPacket = 2, OutLink = 4, Gateway = 5, Priority = 6, PreferredSource = 7, Metrics = 8;
    private const ushort CacheInfo = 12, TableNumber = 15, IpProtocol = 27, DestinationPort = 29, MetricMtu = 2;
    private const uint OnLinkFlag = 4, ClonedFlag = 0x200, LookupTableFlag = 0x1000, FibMatchFlag = 0x2000;

    /// <summary>Writes a route to make, or with <paramref name="deleting"/> the pattern of one to delete.</summary>
    public static void Write(NetlinkWriter writer, Route route, bool deleting)
    {
        var prefix = route.Destination;
        var isV6 = prefix.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6;
        var local = route.Gateway is null && !isV6 && route.Kind == RouteKind.Unicast;
        var defaultScope = local ? AddressScope.Link : AddressScope.Universe;
        // To delete a route of any scope, the kernel wants scope Nowhere.
        var scope = route.Scope ?? (deleting ? AddressScope.Nowhere : defaultScope);
        writer.Put(new Header
        {
            Family = AddressMessage.FamilyOf(prefix.BaseAddress),
            DestinationLength = (byte)prefix.PrefixLength,
            Table = (byte)(route.Table < 256 ? route.Table : 0),
            Protocol = route.Protocol,
            Scope = (byte)scope,
            Type = (byte)route.Kind,
            Flags = route.OnLink ? OnLinkFlag : 0,
        });
        if (prefix.PrefixLength > 0)
            writer.Address(Destination, prefix.BaseAddress);
        if (route.LinkIndex != 0)
            writer.U32(OutLink, (uint)route.LinkIndex);
        if (route.Gateway is { } gateway)
            writer.Address(Gateway, gateway);
        if (route.Source is { } source)
            writer.Address(PreferredSource, source);
        if (route.Metric is { } metric)
            writer.U32(Priority, metric);
        if (route.Table >= 256)
            writer.U32(TableNumber, route.Table);
        if (route.MtuBytes is not { } mtu)
            return;
        var metrics = writer.BeginNest(Metrics);
        writer.U32(MetricMtu, (uint)mtu);
        writer.EndNest(metrics);
    }

    public static void WriteList(NetlinkWriter writer, byte family, uint? table, int? linkIndex)
    {
        writer.Put(new Header { Family = family });
        if (table is { } number)
            writer.U32(TableNumber, number);
        if (linkIndex is { } index)
            writer.U32(OutLink, (uint)index);
    }

    /// <summary>Asks for the route of one packet.</summary>
    /// <param name="fibMatch">True returns the matching FIB entry (Linux 4.13), false the resolved route.</param>
    public static void WriteLookup(NetlinkWriter writer, IPAddress destination, IPAddress? source, bool fibMatch)
    {
        var bits = (byte)(destination.AddressFamily == AddressFamily.InterNetworkV6 ? 128 : 32);
        writer.Put(new Header
        {
            Family = AddressMessage.FamilyOf(destination),
            DestinationLength = bits,
            SourceLength = source is null ? (byte)0 : bits,
            // Without the second flag, IPv4 reports every match as one of the main table.
            Flags = fibMatch ? FibMatchFlag | (bits == 32 ? LookupTableFlag : 0) : 0,
        });
        writer.Address(Destination, destination);
        if (source is not null)
            writer.Address(SourceOfPacket, source);
    }

    /// <summary>Makes the packet of a lookup a UDP datagram, for rules that match ports.</summary>
    public static void WriteUdpPort(NetlinkWriter writer, ushort port)
    {
        writer.U8(IpProtocol, (byte)ProtocolType.Udp);
        writer.Attribute(DestinationPort, [(byte)(port >> 8), (byte)port]);
    }

    /// <summary>Whether the answer to a lookup has a path MTU that was learned (RFC 1191) and will expire.</summary>
    public static bool HasLearnedMtu(ReadOnlySpan<byte> body)
    {
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        while (attributes.Next())
        {
            // struct rta_cacheinfo: rta_expires is its third word.
            if (attributes.Type == CacheInfo && attributes.Value.Length >= 12)
                return MemoryMarshal.Read<int>(attributes.Value[8..]) != 0;
        }
        return false;
    }

    /// <summary>Decodes RTM_NEWROUTE; null if it is truncated, of another family, or a cached clone that was not requested.</summary>
    public static Route? Parse(ReadOnlySpan<byte> body, bool includeCloned = false)
    {
        if (body.Length < HeaderLength)
            return null;
        var header = MemoryMarshal.Read<Header>(body);
        if (header.Family is not (Libc.AfInet or Libc.AfInet6) || (!includeCloned && (header.Flags & ClonedFlag) != 0))
            return null;
        var isV6 = header.Family == Libc.AfInet6;
        var destination = isV6 ? IPAddress.IPv6Any : IPAddress.Any;
        IPAddress? gateway = null, source = null;
        uint table = header.Table;
        uint? metric = null;
        int? mtu = null;
        var link = 0;
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        while (attributes.Next())
        {
            switch (attributes.Type)
            {
                case Destination: destination = attributes.Address() ?? destination; break;
                case OutLink: link = (int)attributes.U32(); break;
                case Gateway: gateway = attributes.Address(); break;
                case Priority: metric = attributes.U32(); break;
                case PreferredSource: source = attributes.Address(); break;
                case TableNumber: table = attributes.U32(); break;
                case Metrics: mtu = MtuOf(attributes.Nested()); break;
            }
        }
        var sameFamily = destination.AddressFamily == AddressFamily.InterNetworkV6 == isV6;
        if (header.DestinationLength > (isV6 ? 128 : 32) || !sameFamily)
            return null;
        return new Route
        {
            Destination = IPNetworkOf(destination, header.DestinationLength),
            LinkIndex = link,
            Gateway = gateway,
            OnLink = (header.Flags & OnLinkFlag) != 0,
            Source = source,
            Scope = (AddressScope)header.Scope,
            Table = table,
            Metric = metric,
            MtuBytes = mtu,
            Protocol = header.Protocol,
            Kind = (RouteKind)header.Type,
        };
    }

    /// <summary>The network that an address is in. Clears the host bits, which the constructor refuses.</summary>
    internal static IPNetwork IPNetworkOf(IPAddress address, int prefixLength)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out var length);
        for (var bit = prefixLength; bit < length * 8; bit++)
            bytes[bit / 8] &= (byte)~(0x80 >> (bit % 8));
        return new IPNetwork(new IPAddress(bytes[..length]), prefixLength);
    }

    private static int? MtuOf(NetlinkAttributes metrics)
    {
        while (metrics.Next())
        {
            if (metrics.Type == MetricMtu)
                return (int)metrics.U32();
        }
        return null;
    }

    /// <summary><c>struct rtmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct Header
    {
        public byte Family;
        public byte DestinationLength;
        public byte SourceLength;
        public byte Tos;
        public byte Table;
        public byte Protocol;
        public byte Scope;
        public byte Type;
        public uint Flags;
    }
}
