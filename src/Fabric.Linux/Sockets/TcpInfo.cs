using System.Runtime.InteropServices;

namespace Fabric.Linux.Sockets;

/// <summary>Fields of <c>struct tcp_info</c> (linux/tcp.h). Those that the kernel is too old for are zero; Linux 5.4 has all.</summary>
[StructLayout(LayoutKind.Explicit, Size = Bytes)]
public readonly record struct TcpInfo
{
    private const int Bytes = 232;

    /// <summary>The retransmission timeouts since the last acknowledgement of new data.</summary>
    [field: FieldOffset(2)]
    public byte Timeouts { get; init; }

    /// <summary>The keepalive or window probes that are not answered.</summary>
    [field: FieldOffset(3)]
    public byte Probes { get; init; }

    /// <summary>How often the timeout for retransmissions or window probes has been doubled.</summary>
    [field: FieldOffset(4)]
    public byte Backoff { get; init; }

    /// <summary>The retransmission timeout, with its backoff.</summary>
    [field: FieldOffset(8)]
    public uint TimeoutMicroseconds { get; init; }

    /// <summary>Milliseconds since data was sent or retransmitted.</summary>
    [field: FieldOffset(44)]
    public uint SinceDataSentMs { get; init; }

    /// <summary>Milliseconds since data was received in order, or else since the handshake.</summary>
    [field: FieldOffset(52)]
    public uint SinceDataReceivedMs { get; init; }

    /// <summary>Milliseconds since any segment except a reset was received.</summary>
    [field: FieldOffset(56)]
    public uint SinceAckReceivedMs { get; init; }

    /// <summary>The segments that were retransmitted.</summary>
    [field: FieldOffset(100)]
    public uint Retransmissions { get; init; }

    /// <summary>The acknowledged sequence numbers. A client's SYN and a FIN count as one each.</summary>
    [field: FieldOffset(120)]
    public long BytesAcknowledged { get; init; }

    /// <summary>The bytes received in order. A FIN counts as one.</summary>
    [field: FieldOffset(128)]
    public long BytesReceived { get; init; }

    /// <summary>The segments that were sent, with retransmissions.</summary>
    [field: FieldOffset(136)]
    public uint SegmentsSent { get; init; }

    /// <summary>The bytes that were written and never sent.</summary>
    [field: FieldOffset(144)]
    public uint BytesNotSent { get; init; }

    /// <summary>The smoothed round-trip time, which includes the peer's delayed acknowledgements.</summary>
    [field: FieldOffset(68)]
    public uint RoundTripMicroseconds { get; init; }

    /// <summary>The received segments that had data, in order or not.</summary>
    [field: FieldOffset(152)]
    public uint DataSegmentsReceived { get; init; }

    /// <summary>The bytes of data that were sent, with retransmissions.</summary>
    [field: FieldOffset(200)]
    public long BytesSent { get; init; }

    /// <summary>The bytes of data that were retransmitted.</summary>
    [field: FieldOffset(208)]
    public long BytesRetransmitted { get; init; }

    /// <summary>The segments that arrived before an earlier one.</summary>
    [field: FieldOffset(224)]
    public uint OutOfOrderSegments { get; init; }

    /// <summary>The bytes that the peer is ready to receive.</summary>
    [field: FieldOffset(228)]
    public uint SendWindow { get; init; }

    internal static TcpInfo Read(ReadOnlySpan<byte> value)
    {
        Span<byte> padded = stackalloc byte[Bytes];
        value[..Math.Min(value.Length, Bytes)].CopyTo(padded);
        return MemoryMarshal.Read<TcpInfo>(padded);
    }
}
