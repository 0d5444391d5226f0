using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Merges a node's small segments (uploaded time slices of its history) of one hour, so that a query reads few objects.</summary>
/// <remarks>
/// It writes the result before it deletes the parts, and deletes only what a stored segment covers. So it may be killed at any step, and two replicas may
/// merge the same hour.
/// </remarks>
internal sealed class SegmentMerger(IObjectStore store, SegmentCatalog catalog)
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMinutes(5);

    /// <summary>Whether a merge is due after an upload: the segment ends an hour, or reaches into the next interval.</summary>
    /// <remarks>Intervals count from the start of the node's series (its unbroken sequence of segments), so nodes are merged at different times.</remarks>
    public static bool IsDue(SegmentId id) =>
        id.To == SegmentId.HourOf(id.To) || (long)((id.From - id.Series) / s_interval) != (long)((id.To - id.Series) / s_interval);

    /// <exception cref="InvalidDataException">A segment has an invalid record.</exception>
    public async Task MergeAsync(NodeName node, DateTimeOffset hour, CancellationToken cancellationToken)
    {
        var (stored, batch) = (await catalog.ListHourAsync(node, hour, cancellationToken), new List<Segment>());
        foreach (var (id, size) in SegmentCatalog.WithoutCovered(stored))
        {
            if (batch is [.., var last] && (!id.Follows(last.Id) || batch.Sum(part => part.Bytes.Length) + size > Segment.MaxBytes / 2))
                await ReplaceAsync(batch, stored, cancellationToken);
            // A damaged segment is kept, so that query results can report it.
            if (await catalog.TryReadAsync(id, cancellationToken) is { } segment)
                batch.Add(segment);
        }
        await ReplaceAsync(batch, stored, cancellationToken);
    }

    private async Task ReplaceAsync(List<Segment> batch, List<StoredSegment> stored, CancellationToken cancellationToken)
    {
        if (batch.Count == 0)
            return;
        var merged = batch is [var only] ? only : Segment.Merge(batch);
        if (batch.Count > 1)
            await store.PutAsync(merged.Id.Key, merged.Bytes, cancellationToken);
        await store.DeleteAsync(stored.Select(part => part.Id).Where(id => id != merged.Id && merged.Id.Covers(id)).Select(id => id.Key), cancellationToken);
        batch.Clear();
    }
}
