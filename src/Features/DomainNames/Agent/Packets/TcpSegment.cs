using System.Buffers.Binary;

namespace Fabric.DomainNames.Agent;

/// <summary>A TCP segment between a resolver and a pod (RFC 9293, 3.1).</summary>
internal readonly record struct TcpSegment(ushort SourcePort, ushort TargetPort, uint Sequence, uint Acknowledgment, byte Flags, ReadOnlyMemory<byte> Data)
{
    public const byte Fin = 1, Syn = 2, Rst = 4, Ack = 16;

    public const int ChecksumOffset = 16;

    private const int HeaderBytes = 20;

    /// <returns>Null if the header is incomplete.</returns>
    public static TcpSegment? Read(ReadOnlyMemory<byte> payload)
    {
        var bytes = payload.Span;
        return bytes.Length >= HeaderBytes && (bytes[12] >> 4) * 4 is >= HeaderBytes and var header && header <= bytes.Length
            ? new TcpSegment(BinaryPrimitives.ReadUInt16BigEndian(bytes), BinaryPrimitives.ReadUInt16BigEndian(bytes[2..]),
                BinaryPrimitives.ReadUInt32BigEndian(bytes[4..]), BinaryPrimitives.ReadUInt32BigEndian(bytes[8..]), bytes[13], payload[header..])
            : null;
    }

    public bool Has(byte flag) => (Flags & flag) != 0;

    /// <summary>A reset without a checksum. The pod accepts it if this segment is the next that it expects (RFC 5961, 3.2).</summary>
    public byte[] ToReset()
    {
        var reset = new byte[HeaderBytes];
        BinaryPrimitives.WriteUInt16BigEndian(reset, SourcePort);
        BinaryPrimitives.WriteUInt16BigEndian(reset.AsSpan(2), TargetPort);
        BinaryPrimitives.WriteUInt32BigEndian(reset.AsSpan(4), Sequence);
        (reset[12], reset[13]) = (HeaderBytes / 4 << 4, Rst);
        return reset;
    }
}
