using System.Buffers.Binary;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>The header of an IP packet. A later fragment has no payload here, and IPv6's extension headers are not followed.</summary>
/// <param name="Payload">What follows the header, as far as it was captured.</param>
internal readonly record struct IpPacket(IpAddress Source, IpAddress Destination, byte Protocol, byte Ttl, ReadOnlyMemory<byte> Payload)
{
    private const int EthernetBytes = 14;

    public ushort SourcePort => PortAt(0);

    public ushort DestinationPort => PortAt(2);

    /// <summary>Whether it goes to a multicast address, or to the limited broadcast address.</summary>
    public bool IsToGroup => Destination.IsV6 ? Destination.Bits >> 120 == 0xff : Destination.Bits >> 28 >= 0xe;

    public static IpPacket? OfFrame(ReadOnlyMemory<byte> frame) =>
        frame.Length > EthernetBytes && BinaryPrimitives.ReadUInt16BigEndian(frame.Span[12..]) is 0x0800 or 0x86dd ? Of(frame[EthernetBytes..]) : null;

    /// <returns>Null if the header is incomplete.</returns>
    public static IpPacket? Of(ReadOnlyMemory<byte> packet)
    {
        var bytes = packet.Span;
        if (bytes.Length >= 40 && bytes[0] >> 4 == 6)
        {
            return new IpPacket(IpAddress.V6(BinaryPrimitives.ReadUInt128BigEndian(bytes[8..])),
                IpAddress.V6(BinaryPrimitives.ReadUInt128BigEndian(bytes[24..])),
                bytes[6], bytes[7], packet[40..]);
        }
        var headerBytes = bytes.IsEmpty ? 0 : (bytes[0] & 0xf) * 4;
        if (headerBytes < 20 || bytes.Length < headerBytes || bytes[0] >> 4 != 4)
            return null;
        // A short frame is padded beyond the packet's length.
        var end = Math.Clamp(BinaryPrimitives.ReadUInt16BigEndian(bytes[2..]), headerBytes, bytes.Length);
        var isLaterFragment = (BinaryPrimitives.ReadUInt16BigEndian(bytes[6..]) & 0x1fff) != 0;
        return new IpPacket(IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(bytes[12..])), IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(bytes[16..])),
            bytes[9], bytes[8], isLaterFragment ? default : packet[headerBytes..end]);
    }

    private ushort PortAt(int offset) =>
        Protocol is PortRange.Tcp or PortRange.Udp && Payload.Length >= 4 ? BinaryPrimitives.ReadUInt16BigEndian(Payload.Span[offset..]) : (ushort)0;
}
