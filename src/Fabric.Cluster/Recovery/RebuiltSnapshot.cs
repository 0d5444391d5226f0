using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The snapshot from which a rebuilt stream continues: the entity's state, with the additional JSON property <c>rebuilt</c>.</summary>
/// <remarks>A stream is rebuilt from the nodes' replicas when the cluster store has lost some or all of its events.</remarks>
internal static class RebuiltSnapshot
{
    /// <summary>The snapshot's sequence number is rounded up to a multiple of this, so that it also exceeds those that other nodes have seen.</summary>
    private const long SequenceNrStep = 1_000_000;

    private static ReadOnlySpan<byte> Prefix => "{\"rebuilt\":"u8;

    public static long SequenceNrAfter(long highest) => (highest / SequenceNrStep + 1) * SequenceNrStep;

    public static bool MayHaveRebuildBetween(long earlier, long later) => earlier / SequenceNrStep < later / SequenceNrStep;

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
}
