using System.Collections.Concurrent;
using System.Text;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Decodes each distinct tunnel once. Every node has the same event for a peer, so their number grows with the square of the nodes.</summary>
/// <remarks>Any thread.</remarks>
public sealed class SharedTunnels
{
    private readonly ConcurrentDictionary<(string Manifest, string Payload), IEvent?> _decoded = [];

    /// <summary>Decodes any event of a node.</summary>
    /// <returns>Null if this version does not know the event.</returns>
    internal IEvent? Decode(EventEnvelope e) => e.Manifest.StartsWith("tunnel-opened/", StringComparison.Ordinal)
        ? _decoded.GetOrAdd((e.Manifest, Encoding.UTF8.GetString(e.Payload.Span)), static (_, stored) => Read(stored), e)
        : Read(e);

    private static IEvent? Read(EventEnvelope e) => NodeEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var known) ? known : null;
}
