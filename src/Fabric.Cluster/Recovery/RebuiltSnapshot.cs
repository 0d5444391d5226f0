using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The snapshot with which a rebuilt stream continues: the entity's state, with the further property <c>rebuilt</c>.</summary>
internal static class RebuiltSnapshot
{
    /// <summary>Its sequence number is a multiple of this, so it also exceeds the numbers that other nodes have seen.</summary>
    private const long Step = 1_000_000;

    private static ReadOnlySpan<byte> Prefix => "{\"rebuilt\":"u8;

    public static long SequenceNrAfter(long highest) => (highest / Step + 1) * Step;

    public static bool MayBeAt(long sequenceNr) => sequenceNr > 0 && sequenceNr % Step == 0;

    /// <param name="state">A JSON object with at least one property.</param>
    public static byte[] Payload(StreamRebuilt rebuilt, ReadOnlySpan<byte> state) =>
        [.. Prefix, .. ClusterEvents.Catalog.Encode(rebuilt), (byte)',', .. state[1..]];

    /// <returns>Null for an ordinary snapshot.</returns>
    public static StreamRebuilt? EventOf(Snapshot? snapshot)
    {
        if (snapshot is null || !snapshot.Payload.Span.StartsWith(Prefix))
            return null;
        var reader = new Utf8JsonReader(snapshot.Payload.Span[Prefix.Length..]);
        return JsonSerializer.Deserialize(ref reader, ClusterEventJson.Default.StreamRebuilt);
    }

    /// <summary>Whether the stream has an event, itself or in its snapshot. An ordinary snapshot is taken to include all earlier events.</summary>
    public static async Task<bool> IncludesAsync(this IJournal store, StreamHead head, StreamPosition position, CancellationToken cancellationToken)
    {
        if (await position.IsInAsync(store, head, cancellationToken) is { } isThere)
            return isThere;
        var snapshot = MayBeAt(head.SnapshotSequenceNr) ? await store.ReadSnapshotAsync(head.Stream, cancellationToken) : null;
        if (snapshot is null || EventOf(snapshot) is not { } rebuilt)
            return true;
        return snapshot.SequenceNr == position.SequenceNr
            ? snapshot.Hlc == position.Hlc
            : rebuilt.Includes.Any(r => r.First <= position.SequenceNr && position.SequenceNr <= r.Last && position.Hlc >= r.NotBefore);
    }
}
