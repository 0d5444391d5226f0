using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>Reassembles the IP datagrams to one pod, in bounded memory.</summary>
/// <remarks>
/// A pod can provoke the loss of fragments, and the reuse of their identification. These checks keep the beginning of one answer from being completed with
/// the end of another, whose bytes the pod may have chosen.
/// </remarks>
internal sealed class Fragments
{
    private const int MaxDatagrams = 16, MaxParts = 256;

    /// <summary>How many packets may arrive between two fragments of a datagram, as with Linux's <c>ipfrag_max_dist</c>.</summary>
    private const int MaxDistance = 64;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private readonly OrderedDictionary<(IpAddress Source, byte Protocol, uint Id), Datagram> _pending = [];
    private long _packets;

    /// <summary>Call it for every packet, fragmented or not.</summary>
    /// <returns>The datagram's payload; empty until it is complete.</returns>
    public ReadOnlyMemory<byte> Add(IpPacket packet, TimeSpan at)
    {
        _packets++;
        if (packet.Fragment is not { } fragment)
            return packet.Payload;

        var key = (packet.Source, packet.Protocol, fragment.Id);
        if (!_pending.Remove(key, out var datagram) || at - datagram.Since > s_timeout || _packets - datagram.LastPacket > MaxDistance)
            datagram = new Datagram(at);
        if (!datagram.TryAdd(fragment, packet.Payload))
            return default;
        if (datagram.Join() is { } payload)
            return payload;

        datagram.LastPacket = _packets;
        _pending[key] = datagram;
        if (_pending.Count > MaxDatagrams)
            _pending.RemoveAt(0);
        return default;
    }

    private sealed class Datagram(TimeSpan since)
    {
        private readonly List<(int Offset, ReadOnlyMemory<byte> Bytes)> _parts = [];
        private int? _length;

        public TimeSpan Since => since;

        public long LastPacket { get; set; }

        /// <returns>False if the datagram must be discarded. Fragments may overlap only as exact duplicates (RFC 8200, 4.5).</returns>
        public bool TryAdd(IpFragmentHeader fragment, ReadOnlyMemory<byte> bytes)
        {
            var end = fragment.Offset + bytes.Length;
            if (_parts.FindIndex(part => part.Offset < end && fragment.Offset < part.Offset + part.Bytes.Length) is >= 0 and var overlapped)
                return _parts[overlapped].Offset == fragment.Offset && _parts[overlapped].Bytes.Span.SequenceEqual(bytes.Span);
            if (!fragment.HasMore && (_length ??= end) != end)
                return false;

            _parts.Add((fragment.Offset, bytes));
            return _parts.Count <= MaxParts && _parts.TrueForAll(part => part.Offset + part.Bytes.Length <= (_length ?? ushort.MaxValue));
        }

        /// <returns>Null while a fragment is missing.</returns>
        public byte[]? Join()
        {
            if (_length is not { } length || _parts.Sum(part => part.Bytes.Length) != length)
                return null;

            var payload = new byte[length];
            foreach (var (offset, bytes) in _parts)
                bytes.CopyTo(payload.AsMemory(offset));
            return payload;
        }
    }
}
