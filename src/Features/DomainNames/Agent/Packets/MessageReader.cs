using System.Buffers.Binary;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>Finds the DNS messages in the packets that resolvers send to one pod. It reassembles fragments and TCP streams, in bounded memory.</summary>
internal sealed class MessageReader
{
    /// <summary>Beyond these limits, the stream that has been idle longest is given up.</summary>
    private const int MaxOpen = 2048, MaxClosed = 256, MaxBytes = 1 << 20;

    private const int UdpBytes = 8;

    /// <summary>How long a resolver may repeat a handshake.</summary>
    private static readonly TimeSpan s_handshakeLifetime = TimeSpan.FromMinutes(2);

    private readonly Fragments _fragments = new();

    /// <summary>Closed streams are kept so that their retransmissions are recognized.</summary>
    private readonly OrderedDictionary<(IpAddress Resolver, ushort PodPort), TcpMessages> _open = [], _closed = [];

    /// <summary>The ports whose stream the pod has ended by a SYN or a reset, until the next handshake.</summary>
    private readonly OrderedDictionary<(IpAddress Resolver, ushort PodPort), EndedStream> _ended = [];

    private int _bytes;

    /// <param name="at">The packet's arrival, on the monotonic clock. Packets must be read in that order.</param>
    /// <param name="acceptsHandshake">False if a SYN only ends the previous stream of its port.</param>
    public PacketContent Read(IpPacket packet, TimeSpan at, bool acceptsHandshake = true)
    {
        var payload = _fragments.Add(packet, at);
        // The pod's segments for any other port bypass the agent.
        if (packet.Protocol == PortRange.Tcp && TcpSegment.Read(payload) is { SourcePort: DnsLayout.DnsPort } segment)
        {
            var messages = ReadSegment((packet.Source, segment.TargetPort), segment, at, acceptsHandshake);
            return new PacketContent(messages ?? [], messages is null && !segment.Data.IsEmpty ? segment : null);
        }

        return packet.Protocol == PortRange.Udp && payload.Length >= UdpBytes
            && BinaryPrimitives.ReadUInt16BigEndian(payload.Span[4..]) is >= UdpBytes and var length && length <= payload.Length
            ? new PacketContent([payload[UdpBytes..length]], null)
            : PacketContent.None;
    }

    /// <summary>Decides whether a pod's TCP segment may reach the resolver. Call it just before the segment is sent.</summary>
    /// <remarks>
    /// A pod with raw sockets can make the agent miss a handshake, by exceeding its rate limit, and can guess the resolver's sequence number. The new
    /// connection's bytes would then continue the old stream, at an offset of the pod's choice. So a SYN or a reset ends the stream, and a pod can't
    /// acknowledge what the agent has not read.
    /// </remarks>
    /// <param name="at">The monotonic clock.</param>
    public bool Admit(IpPacket packet, TimeSpan at)
    {
        if (packet is not { Protocol: PortRange.Tcp, Fragment: null } || TcpSegment.Read(packet.Payload) is not { } segment)
            return false;

        var key = (packet.Target, segment.SourcePort);
        var stream = _open.GetValueOrDefault(key) ?? _closed.GetValueOrDefault(key);
        var isEnded = _ended.TryGetValue(key, out var ended);
        if (!segment.Has(TcpSegment.Syn | TcpSegment.Rst))
        {
            // It may complete an unseen handshake. A resolver that asks its own Service does that, because hairpin replies bypass the agent.
            if (isEnded)
                _ended[key] = ended with { UnreadableUntil = at + s_handshakeLifetime };
            return stream is null || segment.Has(TcpSegment.Ack) && stream.CanAcknowledge(segment.Acknowledgment);
        }

        // The resolver has answered this SYN, and retransmits its handshake by itself.
        var isRepeated = segment.Has(TcpSegment.Syn) && stream?.PodFirst == segment.Sequence + 1;
        // With TCP Fast Open, the resolver would answer without any acknowledgment. Clients retransmit the SYN without data.
        var skipsHandshake = segment.Has(TcpSegment.Syn) && (isEnded || stream is not null) && !segment.Data.IsEmpty;
        if (isRepeated || skipsHandshake)
            return false;

        _ended.Remove(key);
        _ended[key] = ended with { First = Take(key)?.First ?? ended.First };
        if (_ended.Count > MaxOpen)
            _ended.RemoveAt(0);
        return true;
    }

    /// <summary>Call it if the pod may have completed a handshake unnoticed. The new connection's bytes could be taken for those of an old one.</summary>
    public void ForgetStreams()
    {
        _open.Clear();
        _closed.Clear();
        _ended.Clear();
        _bytes = 0;
    }

    /// <returns>Null if the stream's framing is unknown.</returns>
    private List<ReadOnlyMemory<byte>>? ReadSegment((IpAddress, ushort) key, TcpSegment segment, TimeSpan at, bool acceptsHandshake)
    {
        if (_ended.TryGetValue(key, out var ended))
        {
            if (at < ended.UnreadableUntil)
                return null;
            // The ended connection's segments may still be on their way, including copies of its handshake.
            if (!segment.Has(TcpSegment.Syn) || segment.Sequence + 1 == ended.First)
                return [];
            _ended.Remove(key);
        }

        var stream = Take(key);
        if (segment.Has(TcpSegment.Rst))
            return [];
        if (segment.Has(TcpSegment.Syn))
            stream = acceptsHandshake ? new TcpMessages(segment.Sequence + 1, segment.Acknowledgment) : null;
        if (stream?.Add(segment, at) is not { } messages)
            return null;

        if (!stream.IsClosed)
            (_open[key], _bytes) = (stream, _bytes + stream.Bytes);
        else if (stream.Bytes == 0)
            _closed[key] = stream;
        Trim();
        return messages;
    }

    private TcpMessages? Take((IpAddress, ushort) key)
    {
        if (_open.Remove(key, out var stream))
            _bytes -= stream.Bytes;
        else
            _closed.Remove(key, out stream);
        return stream;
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

    /// <param name="First">The stream's first sequence number; null if the port had none.</param>
    /// <param name="UnreadableUntil">Until then, a handshake may be older than a connection that the agent has missed.</param>
    private readonly record struct EndedStream(uint? First, TimeSpan? UnreadableUntil);
}

/// <param name="Messages">The messages that a packet completes.</param>
/// <param name="Unframed">The packet's TCP segment, if it has data that can't be read because the stream's message boundaries are unknown.</param>
internal readonly record struct PacketContent(IReadOnlyList<ReadOnlyMemory<byte>> Messages, TcpSegment? Unframed)
{
    public static PacketContent None { get; } = new([], null);
}
