using System.Buffers.Binary;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>Finds the DNS messages in the packets that resolvers send to one pod. It reassembles fragments and TCP streams, in bounded memory.</summary>
internal sealed class MessageReader
{
    /// <summary>Beyond these limits, the oldest unfinished datagram or stream is given up.</summary>
    private const int MaxPending = 256, MaxBytes = 1 << 20;

    private const int UdpBytes = 8, TcpBytes = 20;
    private const byte Fin = 1, Syn = 2, Rst = 4;

    /// <summary>How long fragments wait for reassembly. After that, the sender may have reused their identification for another datagram.</summary>
    private static readonly TimeSpan s_fragmentTimeout = TimeSpan.FromSeconds(5);

    private readonly OrderedDictionary<Key, PendingMessage> _pending = [];

    /// <returns>The messages that this packet completes.</returns>
    public List<ReadOnlyMemory<byte>> Read(IpPacket packet, DateTimeOffset now)
    {
        var payload = packet.Fragment is { } fragment ? Defragment(packet, fragment, now) : packet.Payload;
        var bytes = payload.Span;
        var messages = packet.Protocol switch
        {
            PortRange.Udp when bytes.Length >= UdpBytes && U16(bytes, 4) is >= UdpBytes and var length && length <= bytes.Length => [payload[UdpBytes..length]],
            PortRange.Tcp when bytes.Length >= TcpBytes && (bytes[12] >> 4) * 4 is >= TcpBytes and var header && header <= bytes.Length =>
                ReadSegment(new Key(packet.Source, U16(bytes, 2), IsStream: true), bytes[13], BinaryPrimitives.ReadUInt32BigEndian(bytes[4..]),
                    payload[header..]),
            _ => [],
        };

        var isGrowing = packet is not { Fragment: null, Protocol: PortRange.Udp };
        while (isGrowing && (_pending.Count > MaxPending || _pending.Values.Sum(open => open.Bytes) > MaxBytes))
            _pending.RemoveAt(0);
        return messages;
    }

    /// <returns>Empty until the datagram is complete.</returns>
    private ReadOnlyMemory<byte> Defragment(IpPacket packet, IpFragmentHeader fragment, DateTimeOffset now)
    {
        var key = new Key(packet.Source, fragment.Id, IsStream: false);
        if (_pending.GetValueOrDefault(key) is not Datagram datagram || now - datagram.Since > s_fragmentTimeout)
            _pending[key] = datagram = new Datagram(new Reassembly(0), now);
        if (!fragment.HasMore)
            datagram.End = (uint)(fragment.Offset + packet.Payload.Length);

        var fits = datagram.Parts.Add((uint)fragment.Offset, packet.Payload);
        if (fits && datagram.Parts.Next != datagram.End)
            return default;

        _pending.Remove(key);
        return fits ? datagram.Parts.Contiguous : default;
    }

    private List<ReadOnlyMemory<byte>> ReadSegment(Key key, byte flags, uint sequence, ReadOnlyMemory<byte> data)
    {
        var isSyn = (flags & Syn) != 0;
        if (!_pending.Remove(key, out var existing) && !isSyn && data.IsEmpty || (flags & Rst) != 0)
            return [];
        sequence += isSyn ? 1u : 0;
        var connection = !isSyn && existing is Connection open ? open : new Connection(new TcpMessages(isSyn ? sequence : null));
        if ((flags & Fin) != 0)
            connection.End = sequence + (uint)data.Length;
        var messages = connection.Messages.Add(sequence, data);
        if (connection.End is null || connection.Messages.Next != connection.End)
            _pending[key] = connection;
        return messages;
    }

    private static ushort U16(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt16BigEndian(bytes[at..]);

    /// <param name="Id">For a TCP stream the pod's port; for a fragmented datagram its IP identification.</param>
    private readonly record struct Key(IpAddress Source, uint Id, bool IsStream);

    private abstract record PendingMessage
    {
        /// <summary>The position after the last byte; null while it is unknown.</summary>
        public uint? End { get; set; }

        public abstract int Bytes { get; }
    }

    private sealed record Datagram(Reassembly Parts, DateTimeOffset Since) : PendingMessage
    {
        public override int Bytes => Parts.Bytes;
    }

    private sealed record Connection(TcpMessages Messages) : PendingMessage
    {
        public override int Bytes => Messages.Bytes;
    }
}
