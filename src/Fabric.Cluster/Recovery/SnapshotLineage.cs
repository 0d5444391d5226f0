using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Records which events a snapshot includes. A store that loses events reuses their numbers; after pruning, only this tells them apart.</summary>
/// <remarks>An ordinary snapshot has the additional JSON property <c>lineage</c>, with one range for each run of events by the same agent.</remarks>
internal static class SnapshotLineage
{
    public const int MaxRanges = 64;

    /// <summary>
    /// How long exact ranges are kept. A node that was offline for longer accepts the store's state, because its replica would undo too many newer decisions.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(1);

    private static ReadOnlySpan<byte> Prefix => "{\"lineage\":"u8;

    /// <summary>The ranges of events that a snapshot includes.</summary>
    /// <remarks>A snapshot of an earlier release is taken to include all events up to its number.</remarks>
    public static ImmutableArray<EventRange> Of(Snapshot snapshot)
    {
        if (RebuiltSnapshot.EventOf(snapshot) is { } rebuilt)
            return rebuilt.Includes.Add(new EventRange(snapshot.SequenceNr, snapshot.SequenceNr, snapshot.Hlc));
        if (!snapshot.Payload.Span.StartsWith(Prefix))
            return [new EventRange(0, snapshot.SequenceNr, default)];
        var reader = new Utf8JsonReader(snapshot.Payload.Span[Prefix.Length..]);
        return JsonSerializer.Deserialize(ref reader, ClusterJson.Default.ImmutableArrayEventRange);
    }

    /// <summary>Whether the stream contains an event, either directly or in its snapshot.</summary>
    public static async Task<bool> IncludesAsync(this IJournal store, StreamHead head, StreamPosition position, CancellationToken cancellationToken)
    {
        if (await position.ExistsInAsync(store, head, cancellationToken) is { } exists)
            return exists;
        if (await store.ReadSnapshotAsync(head.Stream, cancellationToken) is not { } snapshot)
            return true;
        if (snapshot.SequenceNr == position.SequenceNr && RebuiltSnapshot.EventOf(snapshot) is not null)
            return snapshot.Hlc == position.Hlc;
        return Of(snapshot).Any(r => r.First <= position.SequenceNr && position.SequenceNr <= r.Last && position.Hlc >= r.NotBefore);
    }

    /// <summary>Adds the lineage to a snapshot that is about to be saved.</summary>
    /// <exception cref="JournalException">The store is unavailable, or lacks parts of the stream.</exception>
    public static async ValueTask<Snapshot> AddAsync(IJournal store, Snapshot snapshot, CancellationToken cancellationToken)
    {
        var previous = await store.ReadSnapshotAsync(snapshot.Stream, cancellationToken);
        List<EventRange> ranges = previous is null ? [] : [.. Of(previous)];
        var next = (previous?.SequenceNr ?? 0) + 1;
        CommitId? writer = null;
        await foreach (var e in store.ReadAsync(snapshot.Stream, next, cancellationToken))
        {
            if (e.SequenceNr != next || next > snapshot.SequenceNr)
                break;
            if (writer == e.CommitId with { Counter = 0 })
                ranges[^1] = ranges[^1] with { Last = next };
            else
                ranges.Add(new EventRange(next, next, e.Hlc));
            (writer, next) = (e.CommitId with { Counter = 0 }, next + 1);
        }

        // Another agent has pruned the remaining events meanwhile.
        if (next <= snapshot.SequenceNr)
            ranges.Add(new EventRange(next, snapshot.SequenceNr, default));
        var json = JsonSerializer.SerializeToUtf8Bytes(Shorten(ranges, snapshot.Hlc), ClusterJson.Default.ImmutableArrayEventRange);
        return snapshot with { Payload = (byte[])[.. Prefix, .. json, (byte)',', .. snapshot.Payload.Span[1..]] };
    }

    /// <summary>Merges the oldest ranges into one that matches events by sequence number alone.</summary>
    private static ImmutableArray<EventRange> Shorten(List<EventRange> ranges, Hlc now)
    {
        var expired = ranges.FindLastIndex(r => r.NotBefore != default && now.UnixMilliseconds - r.NotBefore.UnixMilliseconds > MaxAge.TotalMilliseconds) + 1;
        var count = Math.Max(expired, ranges.Count - MaxRanges);
        return count == 0 ? [.. ranges] : [new EventRange(0, ranges.Take(count).Max(r => r.Last), default), .. ranges.Skip(count)];
    }
}
