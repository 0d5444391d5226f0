using System.Collections.Concurrent;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Caches decoded events that are identical in every node's journal: tunnel events and copies of cluster events.</summary>
/// <remarks>Their total number is quadratic in the number of nodes. Thread-safe.</remarks>
public sealed class SharedDecoder
{
    /// <summary>The cache is cleared at this many events, which take a few tens of MB.</summary>
    private const int MaxEvents = 50_000;

    private readonly ConcurrentDictionary<CacheKey, IEvent?> _decoded = [];
    private int _count;

    /// <summary>Decodes any event of a node.</summary>
    /// <returns>Null if this version does not know the event.</returns>
    internal IEvent? Decode(EventEnvelope e)
    {
        var stored = new CacheKey(e.Manifest, e.Payload);
        if (!e.Manifest.StartsWith("tunnel-opened/", StringComparison.Ordinal) && !e.Manifest.StartsWith("cluster-event-observed/", StringComparison.Ordinal))
            return Read(stored);
        if (_decoded.TryGetValue(stored, out var decoded))
            return decoded;
        if (Interlocked.Increment(ref _count) % MaxEvents == 0)
            _decoded.Clear();
        return _decoded.GetOrAdd(stored, Read);
    }

    private static IEvent? Read(CacheKey e) => NodeEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var decoded) ? decoded : null;

    private sealed record CacheKey(string Manifest, ReadOnlyMemory<byte> Payload)
    {
        public bool Equals(CacheKey? other) => Manifest == other?.Manifest && Payload.Span.SequenceEqual(other.Payload.Span);

        public override int GetHashCode()
        {
            var hash = new HashCode();
            hash.AddBytes(Payload.Span);
            return hash.ToHashCode();
        }
    }
}
