using System.Buffers.Binary;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Nftables;

/// <summary>The wire form of the table that traces packets, and of the kernel's reports (linux/netfilter/nf_tables.h).</summary>
internal static class TraceMessage
{
    public const ushort GetTable = Subsystem | 1, Trace = Subsystem | 17;
    public const int HeaderLength = 4;

    private const ushort Subsystem = 10 << 8, NewTable = Subsystem, NewChain = Subsystem | 3, NewRule = Subsystem | 6, BatchBegin = 16, BatchEnd = 17;
    private const ushort Request = 0x1, Create = Request | 0x400, Append = Create | 0x800;
    private const byte Inet = 1, Ipv4 = 2, Ipv6 = 10;

    /// <summary>NFT_TABLE_F_OWNER, since Linux 5.12: the kernel deletes the table when the socket is closed.</summary>
    private const uint Owned = 2;

    /// <summary>Before defragmentation, conntrack and every chain of iptables.</summary>
    private const int Priority = -500;

    private const uint Register = 1, MetaTrace = 12, MetaFamily = 15, MetaProtocol = 16, NetworkHeader = 1, TransportHeader = 2;

    /// <summary>For each rule. Tracing slows a packet down.</summary>
    private const byte PacketsPerSecond = 50;

    private static readonly (string Chain, uint Hook)[] s_chains = [("prerouting", 0), ("output", 3)];

    public static void WriteHeader(NetlinkWriter writer, byte family = 0, ushort subsystem = 0) =>
        writer.Put(family | (uint)BinaryPrimitives.ReverseEndianness(subsystem) << 16);

    /// <summary>Writes the transaction that creates the table. The kernel answers only if it fails.</summary>
    public static void WriteTable(NetlinkWriter writer, string table, IReadOnlyCollection<TracedServer> servers)
    {
        WriteBoundary(writer, BatchBegin);
        Begin(writer, NewTable, Create, table);
        writer.BigEndianU32(2, Owned);
        writer.EndMessage();
        foreach (var (chain, hook) in s_chains)
        {
            Begin(writer, NewChain, Create, table);
            writer.Text(3, chain);
            Nest(writer, 4, () =>
            {
                writer.BigEndianU32(1, hook);
                writer.BigEndianU32(2, unchecked((uint)Priority));
            });
            writer.Text(7, "filter");
            writer.EndMessage();
            foreach (var server in servers)
            {
                WriteRule(writer, table, chain, server, isReply: false);
                WriteRule(writer, table, chain, server, isReply: true);
            }
        }
        WriteBoundary(writer, BatchEnd);
    }

    public static string? ParseTableName(ReadOnlySpan<byte> body)
    {
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        while (attributes.Next())
        {
            if (attributes.Type == 1)
                return attributes.Text();
        }
        return null;
    }

    public static TraceStep ParseStep(ReadOnlySpan<byte> body)
    {
        const ushort Table = 1, Chain = 2, Handle = 3, Type = 4, Verdict = 5, Id = 6, Network = 8, Transport = 9, Policy = 16;
        const uint PolicyType = 1, Drop = 0;
        var (step, type, code, policy) = (new TraceStep(body[0]), 0u, uint.MaxValue, uint.MaxValue);
        var attributes = NetlinkAttributes.AfterHeader(body, HeaderLength);
        while (attributes.Next())
        {
            switch (attributes.Type)
            {
                case Table: step = step with { Table = attributes.Text() }; break;
                case Chain: step = step with { Chain = attributes.Text() }; break;
                case Handle when attributes.Value.Length == 8: step = step with { Handle = BinaryPrimitives.ReadInt64BigEndian(attributes.Value) }; break;
                case Type: type = attributes.BigEndianU32(); break;
                case Verdict: code = CodeOf(attributes.Nested()); break;
                case Id: step = step with { PacketId = attributes.U32() }; break;
                case Network: step = step with { NetworkHeader = attributes.Value.ToArray() }; break;
                case Transport: step = step with { TransportHeader = attributes.Value.ToArray() }; break;
                case Policy: policy = attributes.BigEndianU32(); break;
            }
        }
        return type == PolicyType ? step with { IsDrop = policy == Drop, Handle = 0 } : step with { IsDrop = code == Drop };
    }

    private static uint CodeOf(NetlinkAttributes verdict) => verdict.Next() ? verdict.BigEndianU32() : uint.MaxValue;

    private static void WriteRule(NetlinkWriter writer, string table, string chain, TracedServer server, bool isReply)
    {
        var address = server.Address.GetAddressBytes();
        var (family, sourceOffset) = address.Length == 4 ? (Ipv4, 12) : (Ipv6, 8);
        Begin(writer, NewRule, Append, table);
        writer.Text(2, chain);
        Nest(writer, 4, () =>
        {
            Expression(writer, "meta", Register, MetaFamily);
            Compare(writer, [family]);
            Expression(writer, "payload", Register, NetworkHeader, (uint)(isReply ? sourceOffset : sourceOffset + address.Length), (uint)address.Length);
            Compare(writer, address);
            if (server.Port > 0)
            {
                Expression(writer, "meta", Register, MetaProtocol);
                Compare(writer, [server.Protocol]);
                Expression(writer, "payload", Register, TransportHeader, isReply ? 0u : 2u, 2);
                Compare(writer, [(byte)(server.Port >> 8), (byte)server.Port]);
            }
            Expression(writer, "limit", () =>
            {
                writer.Attribute(1, [0, 0, 0, 0, 0, 0, 0, PacketsPerSecond]);
                writer.Attribute(2, [0, 0, 0, 0, 0, 0, 0, 1]);
                writer.BigEndianU32(3, PacketsPerSecond);
            });
            Expression(writer, "immediate", () =>
            {
                writer.BigEndianU32(1, Register);
                Nest(writer, 2, () => writer.U8(1, 1));
            });
            Expression(writer, "meta", () =>
            {
                writer.BigEndianU32(2, MetaTrace);
                writer.BigEndianU32(3, Register);
            });
        });
        writer.EndMessage();
    }

    private static void Compare(NetlinkWriter writer, byte[] value) => Expression(writer, "cmp", () =>
    {
        writer.BigEndianU32(1, Register);
        writer.BigEndianU32(2, 0);
        Nest(writer, 3, () => writer.Attribute(1, value));
    });

    /// <param name="numbers">The values of the attributes 1, 2 and so on.</param>
    private static void Expression(NetlinkWriter writer, string name, params uint[] numbers) => Expression(writer, name, () =>
    {
        foreach (var (index, number) in numbers.Index())
            writer.BigEndianU32((ushort)(index + 1), number);
    });

    private static void Expression(NetlinkWriter writer, string name, Action writeData) => Nest(writer, 1, () =>
    {
        writer.Text(1, name);
        Nest(writer, 2, writeData);
    });

    private static void Nest(NetlinkWriter writer, ushort type, Action write)
    {
        var start = writer.BeginNest(type);
        write();
        writer.EndNest(start);
    }

    private static void Begin(NetlinkWriter writer, ushort type, ushort flags, string table)
    {
        writer.BeginMessage(type, flags);
        WriteHeader(writer, Inet);
        writer.Text(1, table);
    }

    private static void WriteBoundary(NetlinkWriter writer, ushort type)
    {
        writer.BeginMessage(type, Request);
        WriteHeader(writer, subsystem: Subsystem >> 8);
        writer.EndMessage();
    }
}

/// <summary>A rule that a traced packet matched, or a chain's policy.</summary>
/// <param name="Family">The table's family, as NFPROTO_*.</param>
internal sealed record TraceStep(byte Family)
{
    public string Table { get; init; } = "";

    public string Chain { get; init; } = "";

    public long Handle { get; init; }

    public uint PacketId { get; init; }

    public bool IsDrop { get; init; }

    /// <summary>Only a packet's first step in a chain has its headers.</summary>
    public byte[] NetworkHeader { get; init; } = [];

    public byte[] TransportHeader { get; init; } = [];
}
