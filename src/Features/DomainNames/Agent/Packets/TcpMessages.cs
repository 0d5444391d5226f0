using System.Buffers.Binary;

namespace Fabric.DomainNames.Agent;

/// <summary>Extracts the DNS messages that a resolver sends over one TCP connection, from its handshake on.</summary>
/// <remarks>
/// Only a two-byte length prefix separates the messages (RFC 1035, 4.2.2), and a pod can choose bytes inside an answer that look like another answer. So
/// nothing beyond a gap is read until the gap is filled.
/// </remarks>
/// <param name="first">The sequence number of the first byte.</param>
/// <param name="podFirst">That of the pod's first byte.</param>
internal sealed class TcpMessages(uint first, uint podFirst)
{
    /// <summary>A segment that is further from the next byte belongs to another connection from the same port.</summary>
    private const int MaxDistance = 1 << 20;

    /// <summary>A gap that lasts longer is not an ordinary loss: the pod has received these bytes, so they are never retransmitted.</summary>
    private static readonly TimeSpan s_gapTimeout = TimeSpan.FromSeconds(5);

    private readonly Reassembly _parts = new(first);
    private TimeSpan? _gapSince;
    private uint? _end;

    /// <summary>How far back a retransmission can begin. A keepalive repeats one sequence number, which may be that of the SYN.</summary>
    private int _maxBehind = 1;

    public uint First { get; } = first;

    public uint PodFirst => podFirst;

    /// <summary>The size of the buffers.</summary>
    public int Bytes => _parts.Bytes;

    /// <summary>Whether the resolver has closed the connection, and all its bytes are read.</summary>
    public bool IsClosed => _end == _parts.Next;

    /// <summary>Whether a pod that has received only this stream's segments can send an acknowledgment number.</summary>
    public bool CanAcknowledge(uint number)
    {
        var behind = (int)(_parts.Next - number);
        // A FIN takes one sequence number.
        return behind >= (IsClosed ? -1 : 0) && behind < _maxBehind;
    }

    /// <returns>The messages that this segment completes; null if the framing is lost for good.</returns>
    public List<ReadOnlyMemory<byte>>? Add(TcpSegment segment, TimeSpan at)
    {
        var (next, start) = (_parts.Next, segment.Sequence + (segment.Has(TcpSegment.Syn) ? 1u : 0));
        var (ahead, end) = ((int)(start - next), start + (uint)segment.Data.Length);
        var isBeyondFin = _end is { } fin && !segment.Data.IsEmpty && (int)(end - fin) > 0;
        if (ahead < -_maxBehind || ahead > MaxDistance || isBeyondFin || !_parts.Add(start, segment.Data))
            return null;

        _end ??= segment.Has(TcpSegment.Fin) ? end : null;
        _maxBehind = Math.Min(MaxDistance, _maxBehind + (int)(_parts.Next - next));
        _gapSince = !_parts.HasGap ? null : _parts.Next != next ? at : _gapSince ?? at;
        return at - _gapSince > s_gapTimeout ? null : TakeMessages();
    }

    private List<ReadOnlyMemory<byte>> TakeMessages()
    {
        var (messages, rest) = (new List<ReadOnlyMemory<byte>>(), _parts.Contiguous);
        while (rest.Length >= 2 && 2 + BinaryPrimitives.ReadUInt16BigEndian(rest.Span) is var end && end <= rest.Length)
        {
            messages.Add(rest[2..end]);
            rest = rest[end..];
        }
        if (messages.Count > 0)
            _parts.Consume(_parts.Contiguous.Length - rest.Length);
        return messages;
    }
}
