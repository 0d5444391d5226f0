using System.Buffers.Binary;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy.Agent;

namespace Fabric.FlowRecords.Agent;

/// <summary>An ICMP "destination unreachable", with the connection that it is about.</summary>
public readonly record struct IcmpError(ConnectionTuple Connection, ushort SourcePort, NetworkErrorKind Kind, IpAddress Sender)
{
    private const int EthernetBytes = 14, V6HeaderBytes = 40;

    public TrafficOutcome Outcome => Kind == NetworkErrorKind.IcmpPortUnreachable ? TrafficOutcome.Refused : TrafficOutcome.Unreachable;

    /// <returns>Null if the packet is too short, or only asks for smaller packets.</returns>
    public static IcmpError? Of(PacketIn packet)
    {
        var (connection, sourcePort) = DroppedPacket.ConnectionOf(packet);
        var isV6 = connection.Source.IsV6;
        var ip = packet.Frame.Span[Math.Min(EthernetBytes, packet.Frame.Length)..];
        var codeOffset = (isV6 ? V6HeaderBytes : ip.IsEmpty ? 0 : Math.Max(5, ip[0] & 0xf) * 4) + 1;
        if (codeOffset >= ip.Length || KindOf(ip[codeOffset], isV6) is not { } kind)
            return null;
        var sender = isV6 ? IpAddress.V6(BinaryPrimitives.ReadUInt128BigEndian(ip[8..])) : IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(ip[12..]));
        return new IcmpError(connection, sourcePort, kind, sender);
    }

    /// <returns>Null if the code only asks for smaller packets.</returns>
    public static NetworkErrorKind? KindOf(byte code, bool isV6) => isV6 ? KindOfV6(code) : KindOfV4(code);

    /// <summary>The codes of RFC 792 and RFC 1812, section 5.2.7.1.</summary>
    private static NetworkErrorKind? KindOfV4(byte code) => code switch
    {
        0 or 6 or 11 => NetworkErrorKind.IcmpNoRoute,
        2 or 3 => NetworkErrorKind.IcmpPortUnreachable,
        4 => null,
        9 or 10 or 13 => NetworkErrorKind.IcmpProhibited,
        _ => NetworkErrorKind.IcmpHostUnreachable,
    };

    /// <summary>The codes of RFC 4443, section 3.1.</summary>
    private static NetworkErrorKind KindOfV6(byte code) => code switch
    {
        0 or 6 => NetworkErrorKind.IcmpNoRoute,
        1 or 5 => NetworkErrorKind.IcmpProhibited,
        4 => NetworkErrorKind.IcmpPortUnreachable,
        _ => NetworkErrorKind.IcmpHostUnreachable,
    };
}
