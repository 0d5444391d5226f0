using System.Buffers.Binary;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>An IPv4 or IPv6 packet in an Ethernet frame.</summary>
/// <param name="Payload">What follows the IP headers.</param>
/// <param name="Fragment">Null if the packet is a whole datagram.</param>
internal readonly record struct IpPacket(IpAddress Source, byte Protocol, ReadOnlyMemory<byte> Payload, IpFragmentHeader? Fragment)
{
    private const int EthernetBytes = 14, V4Bytes = 20, V6Bytes = 40, FragmentBytes = 8;
    private const byte V6Fragment = 44;
    private const int MoreFragmentsV4 = 0x2000;

    public IpAddress Target { get; init; }

    /// <returns>Null if the frame has no complete IP packet.</returns>
    public static IpPacket? Read(ReadOnlyMemory<byte> frame) => frame.Length < EthernetBytes + V4Bytes ? null : U16(frame.Span, 12) switch
    {
        0x0800 => ReadV4(frame[EthernetBytes..]) is { } packet
            ? packet with { Target = IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(frame.Span[(EthernetBytes + 16)..])) } : null,
        0x86dd => ReadV6(frame[EthernetBytes..]) is { } packet
            ? packet with { Target = IpAddress.V6(BinaryPrimitives.ReadUInt128BigEndian(frame.Span[(EthernetBytes + 24)..])) } : null,
        _ => null,
    };

    /// <summary>Splits a frame that conntrack has reassembled, because a packet that the agent sends is never fragmented by the datapath.</summary>
    /// <param name="id">The fragment identification to use for IPv6, where reassembly has removed the original one.</param>
    public static IEnumerable<ReadOnlyMemory<byte>> Split(ReadOnlyMemory<byte> frame, int mtuBytes, uint id)
    {
        if (frame.Length <= EthernetBytes + mtuBytes || Read(frame) is not { Fragment: null } packet)
        {
            yield return frame;
            yield break;
        }

        var isV6 = packet.Source.IsV6;
        var copiedBytes = EthernetBytes + (isV6 ? V6Bytes : (frame.Span[EthernetBytes] & 0xf) * 4);
        var headers = copiedBytes + (isV6 ? FragmentBytes : 0);
        var size = (EthernetBytes + mtuBytes - headers) & ~7;
        for (var offset = 0; offset < packet.Payload.Length; offset += size)
        {
            var part = packet.Payload[offset..Math.Min(offset + size, packet.Payload.Length)];
            var fragment = new byte[headers + part.Length];
            frame[..copiedBytes].CopyTo(fragment);
            part.CopyTo(fragment.AsMemory(headers));
            var header = new IpFragmentHeader(id, offset, offset + size < packet.Payload.Length);
            if (isV6)
                WriteV6(fragment.AsSpan(EthernetBytes), header);
            else
                WriteV4(fragment.AsSpan(EthernetBytes), headers - EthernetBytes, header);
            yield return fragment;
        }
    }

    /// <summary>Builds the frame that resets a segment's connection at its receiver.</summary>
    /// <param name="frame">The segment's frame, which supplies the addresses.</param>
    public static byte[] Reset(ReadOnlySpan<byte> frame, TcpSegment segment)
    {
        var (isV6, tcp) = (U16(frame, 12) == 0x86dd, segment.ToReset());
        byte[] reset = [.. frame[..(EthernetBytes + (isV6 ? V6Bytes : V4Bytes))], .. tcp];
        var packet = reset.AsSpan(EthernetBytes);
        if (isV6)
        {
            (packet[4], packet[5], packet[6]) = (0, (byte)tcp.Length, PortRange.Tcp);
        }
        else
        {
            // Version 4, without options.
            packet[0] = 0x45;
            WriteV4(packet, V4Bytes, default);
        }

        // The addresses directly precede the segment. With the protocol and the length, they are the pseudo header.
        var checksum = Checksum(packet[(isV6 ? 8 : 12)..], PortRange.Tcp + tcp.Length);
        BinaryPrimitives.WriteUInt16BigEndian(packet[^tcp.Length..][TcpSegment.ChecksumOffset..], checksum);
        return reset;
    }

    private static IpPacket? ReadV4(ReadOnlyMemory<byte> packet)
    {
        var bytes = packet.Span;
        var (headerBytes, length, flags) = ((bytes[0] & 0xf) * 4, U16(bytes, 2), U16(bytes, 6));
        return headerBytes < V4Bytes || length < headerBytes || length > bytes.Length ? null
            : new IpPacket(IpAddress.V4(BinaryPrimitives.ReadUInt32BigEndian(bytes[12..])), bytes[9], packet[headerBytes..length],
                (flags & 0x3fff) == 0 ? null : new IpFragmentHeader(U16(bytes, 4), (flags & 0x1fff) * 8, (flags & MoreFragmentsV4) != 0));
    }

    private static IpPacket? ReadV6(ReadOnlyMemory<byte> packet)
    {
        var bytes = packet.Span;
        if (V6Bytes + U16(bytes, 4) is var length && length > bytes.Length)
            return null;

        var source = IpAddress.V6(BinaryPrimitives.ReadUInt128BigEndian(bytes[8..]));
        if (bytes[6] != V6Fragment)
            return new IpPacket(source, bytes[6], packet[V6Bytes..length], null);
        if (length < V6Bytes + FragmentBytes)
            return null;

        var flags = U16(bytes, V6Bytes + 2);
        return new IpPacket(source, bytes[V6Bytes], packet[(V6Bytes + FragmentBytes)..length],
            new IpFragmentHeader(BinaryPrimitives.ReadUInt32BigEndian(bytes[(V6Bytes + 4)..]), flags & ~7, (flags & 1) != 0));
    }

    private static void WriteV4(Span<byte> packet, int headerBytes, IpFragmentHeader fragment)
    {
        BinaryPrimitives.WriteUInt16BigEndian(packet[2..], (ushort)packet.Length);
        BinaryPrimitives.WriteUInt16BigEndian(packet[6..], (ushort)(fragment.Offset / 8 | (fragment.HasMore ? MoreFragmentsV4 : 0)));
        packet[10..12].Clear();
        BinaryPrimitives.WriteUInt16BigEndian(packet[10..], Checksum(packet[..headerBytes], 0));
    }

    /// <summary>The Internet checksum of an even number of bytes (RFC 1071).</summary>
    private static ushort Checksum(ReadOnlySpan<byte> bytes, int sum)
    {
        for (var at = 0; at < bytes.Length; at += 2)
            sum += U16(bytes, at);
        sum = (sum & 0xffff) + (sum >> 16);
        return (ushort)~(sum + (sum >> 16));
    }

    private static void WriteV6(Span<byte> packet, IpFragmentHeader fragment)
    {
        BinaryPrimitives.WriteUInt16BigEndian(packet[4..], (ushort)(packet.Length - V6Bytes));
        (packet[V6Bytes], packet[6]) = (packet[6], V6Fragment);
        BinaryPrimitives.WriteUInt16BigEndian(packet[(V6Bytes + 2)..], (ushort)(fragment.Offset | (fragment.HasMore ? 1 : 0)));
        BinaryPrimitives.WriteUInt32BigEndian(packet[(V6Bytes + 4)..], fragment.Id);
    }

    private static ushort U16(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt16BigEndian(bytes[at..]);
}

/// <param name="Offset">In bytes.</param>
internal readonly record struct IpFragmentHeader(uint Id, int Offset, bool HasMore);
