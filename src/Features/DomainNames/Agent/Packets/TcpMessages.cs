using System.Buffers.Binary;

namespace Fabric.DomainNames.Agent;

/// <summary>Extracts the DNS messages that a resolver sends over TCP, even after a gap: bytes that the pod received but the agent missed.</summary>
/// <remarks>
/// Each message has a two-byte length prefix (RFC 1035, 4.2.2). Bytes that the pod has received are never retransmitted, so reading resumes at the next
/// segment that begins like a response. The gap can still be filled later, because it may be an ordinary loss that TCP repairs.
/// </remarks>
/// <param name="first">The sequence number of the first byte; null if the handshake was missed.</param>
internal sealed class TcpMessages(uint? first)
{
    /// <summary>The length, id, flags and number of questions.</summary>
    private const int HeaderBytes = 8;

    /// <summary>A segment that is further back belongs to a new connection from the same port.</summary>
    private const int MaxRetransmitted = 1 << 20;

    /// <summary>The positions of the messages that were read beyond the gap.</summary>
    private readonly HashSet<uint> _readAfterGap = [];

    /// <summary>Consecutive segments beyond the gap that are too short to tell whether one begins a response.</summary>
    private readonly List<(uint Position, ReadOnlyMemory<byte> Bytes)> _shortSegments = [];

    /// <summary>The stream up to the first gap; null while its message boundaries are unknown.</summary>
    private Reassembly? _aligned = first is { } position ? new Reassembly(position) : null;
    /// <summary>The stream from the first response after the gap.</summary>
    private Reassembly? _resumed;

    /// <summary>The size of the buffers.</summary>
    public int Bytes => (_aligned?.Bytes ?? 0) + (_resumed?.Bytes ?? 0);

    /// <summary>The position of the first byte that is missing.</summary>
    public uint? Next => _aligned?.Next;

    /// <returns>The messages that this segment completes.</returns>
    public List<ReadOnlyMemory<byte>> Add(uint sequence, ReadOnlyMemory<byte> data)
    {
        var messages = new List<ReadOnlyMemory<byte>>();
        if (data.IsEmpty)
            return messages;
        if (_aligned is not null && TryAdd(_aligned, sequence, data))
        {
            messages.AddRange(TakeMessages(_aligned).Where(message => !_readAfterGap.Remove(message.Position)).Select(message => message.Bytes));
            if ((int)(sequence - _aligned.Next) < 0)
                return messages;
        }
        else
        {
            _aligned = null;
        }
        if (Resume(sequence, data) is { } resumed)
            messages.AddRange(TakeMessages(resumed).Where(message => _readAfterGap.Add(message.Position)).Select(message => message.Bytes));
        if (_aligned is null && messages.Count > 0)
        {
            (_aligned, _resumed) = (_resumed, null);
            _readAfterGap.Clear();
        }
        return messages;
    }

    private static bool TryAdd(Reassembly parts, uint sequence, ReadOnlyMemory<byte> data) =>
        (int)(sequence - parts.Next) > -MaxRetransmitted && parts.Add(sequence, data);

    /// <summary>A response to a standard query with one question.</summary>
    private static bool BeginsResponse(byte[] bytes) => bytes is [_, _, _, _, >= 0x80 and <= 0x87, _, 0, 1, ..];

    private static List<(uint Position, ReadOnlyMemory<byte> Bytes)> TakeMessages(Reassembly parts)
    {
        var (messages, rest) = (new List<(uint, ReadOnlyMemory<byte>)>(), parts.Contiguous);
        while (rest.Length >= 2 && 2 + BinaryPrimitives.ReadUInt16BigEndian(rest.Span) is var end && end <= rest.Length)
        {
            messages.Add((parts.Next - (uint)rest.Length, rest[2..end]));
            rest = rest[end..];
        }
        if (messages.Count > 0)
            parts.Consume(parts.Contiguous.Length - rest.Length);
        return messages;
    }

    /// <returns>Null while no message is known to begin beyond the gap.</returns>
    private Reassembly? Resume(uint sequence, ReadOnlyMemory<byte> data)
    {
        if (_resumed is not null && TryAdd(_resumed, sequence, data) && (int)(sequence - _resumed.Next) < 0)
            return _resumed;
        if (_shortSegments is [.., var last] && last.Position + (uint)last.Bytes.Length != sequence)
            _shortSegments.Clear();
        for (_shortSegments.Add((sequence, data)); _shortSegments.Sum(part => part.Bytes.Length) >= HeaderBytes; _shortSegments.RemoveAt(0))
        {
            var bytes = _shortSegments.SelectMany(part => part.Bytes.ToArray()).ToArray();
            if (!BeginsResponse(bytes))
                continue;
            _resumed = new Reassembly(_shortSegments[0].Position);
            _resumed.Add(_resumed.Next, bytes);
            _shortSegments.Clear();
            return _resumed;
        }
        return null;
    }
}
