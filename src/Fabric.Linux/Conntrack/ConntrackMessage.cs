using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Conntrack;

/// <summary>Reads and writes the messages of ctnetlink (linux/netfilter/nfnetlink_conntrack.h).</summary>
internal static class ConntrackMessage
{
    public const ushort Get = Subsystem | 1, Delete = Subsystem | 2;

    /// <summary>The attributes of the two directions.</summary>
    public const ushort Original = 1, Reply = 2;

    private const ushort Subsystem = 1 << 8;
    private const ushort Id = 12, Zone = 18, Filter = 25;
    private const ushort TupleIp = 1, SourceV4 = 1, DestinationV4 = 2, SourceV6 = 3, DestinationV6 = 4;
    private const ushort TupleProtocol = 2, ProtocolNumber = 1, SourcePort = 2, DestinationPort = 3;
    private const uint SeenReply = 2, Assured = 4;
    private const ushort Status = 3, ProtocolInfo = 4, Mark = 8, OriginalCounters = 9, ReplyCounters = 10;
    private const uint FilterBySource = 1;
    private const int HeaderLength = 4;

    /// <summary>A request for all entries of a family.</summary>
    public static void WriteList(NetlinkWriter writer, AddressFamily family) =>
        writer.Put(new Header { Family = (byte)(family == AddressFamily.InterNetworkV6 ? Libc.AfInet6 : Libc.AfInet) });

    /// <summary>A request for the entries of both families.</summary>
    public static void WriteList(NetlinkWriter writer) => writer.Put(new Header());

    /// <summary>A request for the entries with an IPv4 source in one direction. Kernels before 5.8 ignore the filter.</summary>
    public static void WriteList(NetlinkWriter writer, ushort direction, IPAddress source)
    {
        WriteList(writer, AddressFamily.InterNetwork);
        var tuple = writer.BeginNest(direction);
        var ip = writer.BeginNest(TupleIp);
        writer.Address(SourceV4, source);
        writer.EndNest(ip);
        writer.EndNest(tuple);
        var filter = writer.BeginNest(Filter);
        writer.U32(Original, direction == Original ? FilterBySource : 0);
        writer.U32(Reply, direction == Reply ? FilterBySource : 0);
        writer.EndNest(filter);
    }

    public static void WriteDelete(NetlinkWriter writer, AddressFamily family, Key key)
    {
        WriteList(writer, family);
        writer.Attribute(Original | NetlinkWriter.Nested, key.Tuple);
        // The id selects exactly this connection, not a later one with the same tuple.
        writer.Attribute(Id, key.Id);
        if (key.Zone != 0)
            writer.Attribute(Zone, [(byte)(key.Zone >> 8), (byte)key.Zone]);
    }

    /// <summary>The key of a listed entry, if the entry matches; else null.</summary>
    public static Key? Select(ReadOnlySpan<byte> body, Func<ConntrackEntry, bool> matches) =>
        Read(body, out var original) is { } report && matches(report.Entry)
            ? new Key(original.ToArray(), BitConverter.GetBytes(report.Id), report.Entry.Zone) : null;

    /// <summary>Reads a listed entry or an event; null if it lacks a tuple.</summary>
    public static ConntrackReport? Read(ReadOnlySpan<byte> body) => Read(body, out _);

    private static ConntrackReport? Read(ReadOnlySpan<byte> body, out ReadOnlySpan<byte> original)
    {
        original = [];
        ReadOnlySpan<byte> reply = [];
        ushort zone = 0;
        ConntrackReport report = default;
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        while (attributes.Next())
        {
            switch (attributes.Type)
            {
                case Original: original = attributes.Value; break;
                case Reply: reply = attributes.Value; break;
                case Zone: zone = BinaryPrimitives.ReadUInt16BigEndian(attributes.Value); break;
                case Id: report = report with { Id = attributes.U32() }; break;
                case Mark: report = report with { Mark = attributes.BigEndianU32() }; break;
                case Status:
                    report = report with { HasReply = (attributes.BigEndianU32() & SeenReply) != 0, IsAssured = (attributes.BigEndianU32() & Assured) != 0 };
                    break;
                case ProtocolInfo: report = WithState(report, attributes.Nested()); break;
                case OriginalCounters: report = report with { Sent = ReadCounters(attributes.Nested()) }; break;
                case ReplyCounters: report = report with { Replied = ReadCounters(attributes.Nested()) }; break;
            }
        }
        return ReadTuple(original, out var protocol) is { } originalTuple && ReadTuple(reply, out _) is { } replyTuple
            ? report with { Entry = new ConntrackEntry(zone, protocol, originalTuple, replyTuple) } : null;
    }

    private static ConntrackReport WithState(ConntrackReport report, NetlinkAttributes info)
    {
        const ushort Tcp = 1, Sctp = 3, State = 1;
        const byte TcpHalfOpen = 2, TcpEstablished = 3, SctpEstablished = 4;
        if (!info.Next() || info.Type is not (Tcp or Sctp))
            return report;
        var fields = info.Nested();
        if (!fields.Next() || fields is not { Type: State, Value: [var state] })
            return report;
        return report with
        {
            IsEstablished = state == (info.Type == Tcp ? TcpEstablished : SctpEstablished), IsHalfOpen = info.Type == Tcp && state == TcpHalfOpen,
        };
    }

    private static ConntrackCounters ReadCounters(NetlinkAttributes counters)
    {
        const ushort Packets = 1, Bytes = 2;
        ConntrackCounters read = default;
        while (counters.Next())
        {
            if (counters.Type is Packets or Bytes && BinaryPrimitives.TryReadInt64BigEndian(counters.Value, out var value))
                read = counters.Type == Packets ? read with { Packets = value } : read with { Bytes = value };
        }
        return read;
    }

    private static ConntrackTuple? ReadTuple(ReadOnlySpan<byte> bytes, out byte protocol)
    {
        IPAddress? source = null, destination = null;
        ushort sourcePort = 0, destinationPort = 0;
        protocol = 0;
        var tuple = new NetlinkAttributes(bytes);
        while (tuple.Next())
        {
            var part = tuple.Nested();
            while (tuple.Type is TupleIp or TupleProtocol && part.Next())
            {
                switch (tuple.Type, part.Type)
                {
                    case (TupleIp, SourceV4 or SourceV6): source = part.Address(); break;
                    case (TupleIp, DestinationV4 or DestinationV6): destination = part.Address(); break;
                    case (TupleProtocol, ProtocolNumber): protocol = part.Value[0]; break;
                    case (TupleProtocol, SourcePort): sourcePort = BinaryPrimitives.ReadUInt16BigEndian(part.Value); break;
                    case (TupleProtocol, DestinationPort): destinationPort = BinaryPrimitives.ReadUInt16BigEndian(part.Value); break;
                }
            }
        }
        return source is null || destination is null ? null : new ConntrackTuple(source, destination, sourcePort, destinationPort);
    }

    /// <summary>What identifies an entry in a deletion.</summary>
    /// <param name="Tuple">The original direction, as the kernel writes it.</param>
    public sealed record Key(byte[] Tuple, byte[] Id, ushort Zone);

    /// <summary><c>struct nfgenmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Header
    {
        public byte Family;
        public byte Version;
        public ushort Resource;
    }
}
