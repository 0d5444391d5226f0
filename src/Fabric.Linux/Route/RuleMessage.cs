using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>The wire form of routing rules (struct fib_rule_hdr, which has the layout of struct rtmsg, and FRA_*, linux/fib_rules.h).</summary>
internal static class RuleMessage
{
    public const ushort New = 32, Delete = 33, Get = 34;

    private const ushort Priority = 6, Mark = 10, Table = 15, Protocol = 21;
    private const byte ToTable = 1;
    private const uint InvertFlag = 2;

    public static void Write(NetlinkWriter writer, byte family, MarkRule rule)
    {
        writer.Put(new RouteMessage.Header { Family = family, Type = ToTable, Flags = rule.IsInverted ? InvertFlag : 0 });
        writer.U32(Priority, rule.Priority);
        writer.U32(Mark, rule.Mark);
        writer.U32(Table, rule.Table);
        if (rule.Protocol != 0)
            writer.U8(Protocol, rule.Protocol);
    }

    /// <summary>Lists the rules of all families for which <paramref name="parse"/> does not return null.</summary>
    public static List<T> List<T>(NetlinkSocket socket, Func<ReadOnlySpan<byte>, T?> parse)
        where T : class
    {
        try
        {
            return socket.List("list rules", Get, writer => writer.Put(new RouteMessage.Header()), parse);
        }
        catch (NetlinkException e) when (e.Errno == Errno.NotSupported)
        {
            // The kernel was built without policy routing.
            return [];
        }
    }

    /// <summary>Decodes RTM_NEWRULE; null when cut off, of another family, or without a mark.</summary>
    public static MarkRule? Parse(ReadOnlySpan<byte> body)
    {
        if (body.Length < RouteMessage.HeaderLength || body[0] is not (Libc.AfInet or Libc.AfInet6))
            return null;
        uint priority = 0, mark = 0, table = 0;
        byte protocol = 0;
        var attributes = NetlinkAttributes.AfterHeader(body, RouteMessage.HeaderLength);
        while (attributes.Next())
        {
            switch (attributes.Type)
            {
                case Priority: priority = attributes.U32(); break;
                case Mark: mark = attributes.U32(); break;
                case Table: table = attributes.U32(); break;
                case Protocol when attributes.Value is [var value]: protocol = value; break;
            }
        }
        return mark == 0 ? null : new MarkRule(body[0] == Libc.AfInet ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6, priority, mark, table)
        {
            IsInverted = (MemoryMarshal.Read<RouteMessage.Header>(body).Flags & InvertFlag) != 0, Protocol = protocol,
        };
    }
}
