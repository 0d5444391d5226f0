using System.Buffers.Binary;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>Finds the DNS messages in the packets that resolvers send to one pod. It reassembles fragments and TCP streams, in bounded memory.</summary>
internal sealed class MessageReader
{
    /// <summary>Beyond these limits, the stream that has been idle longest is given up.</summary>
    private const int MaxOpen = 2048, MaxClosed = 256, MaxBytes = 1 << 20;

    private const int UdpBytes = 8;

    private readonly Fragments _fragments = new();

    /// <summary>Closed streams are kept so that their retransmissions are recognized.</summary>
    private readonly OrderedDictionary<(IpAddress Resolver, ushort PodPort), TcpMessages> _open = [], _closed = [];

    private int _bytes;

    /// <param name="at">The packet's arrival, on the monotonic clock. Packets must be read in that order.</param>
    /// <param name="acceptsHandshake">False if a SYN only ends the previous stream of its port.</param>
    public PacketContent Read(IpPacket packet, TimeSpan at, bool acceptsHandshake = true)
    {
        var payload = _fragments.Add(packet, at);
        if (packet.Protocol == PortRange.Tcp && TcpSegment.Read(payload) is { } segment)
        {
            var messages = ReadSegment((packet.Source, segment.TargetPort), segment, at, acceptsHandshake);
            return new PacketContent(messages ?? [], messages is null && !segment.Data.IsEmpty ? segment : null);
        }

        return packet.Protocol == PortRange.Udp && payload.Length >= UdpBytes
            && BinaryPrimitives.ReadUInt16BigEndian(payload.Span[4..]) is >= UdpBytes and var length && length <= payload.Length
            ? new PacketContent([payload[UdpBytes..length]], null)
            : PacketContent.None;
    }

    /// <summary>Call it if the pod may have completed a handshake unnoticed. The new connection's bytes could be taken for those of an old one.</summary>
    public void ForgetStreams()
    {
        _open.Clear();
        _closed.Clear();
        _bytes = 0;
    }

    /// <returns>Null if the stream's framing is unknown.</returns>
    private List<ReadOnlyMemory<byte>>? ReadSegment((IpAddress, ushort) key, TcpSegment segment, TimeSpan at, bool acceptsHandshake)
    {
        if (_open.Remove(key, out var stream))
            _bytes -= stream.Bytes;
        else
            _closed.Remove(key, out stream);

        if (segment.Has(TcpSegment.Rst))
            return [];
        if (segment.Has(TcpSegment.Syn))
            stream = acceptsHandshake ? new TcpMessages(segment.Sequence + 1) : null;
        if (stream?.Add(segment, at) is not { } messages)
            return null;

        if (!stream.IsClosed)
            (_open[key], _bytes) = (stream, _bytes + stream.Bytes);
        else if (stream.Bytes == 0)
            _closed[key] = stream;
        Trim();
        return messages;
    }

    private void Trim()
    {
        if (_closed.Count > MaxClosed)
            _closed.RemoveAt(0);
        while (_open.Count > MaxOpen || _bytes > MaxBytes)
        {
            var (key, stream) = _open.First(open => _open.Count > MaxOpen || open.Value.Bytes > 0);
            _open.Remove(key);
            _bytes -= stream.Bytes;
        }
    }
}

/// <param name="Messages">The messages that a packet completes.</param>
/// <param name="Unframed">The packet's TCP segment, if it has data that can't be read because the stream's message boundaries are unknown.</param>
internal readonly record struct PacketContent(IReadOnlyList<ReadOnlyMemory<byte>> Messages, TcpSegment? Unframed)
{
    public static PacketContent None { get; } = new([], null);
}
