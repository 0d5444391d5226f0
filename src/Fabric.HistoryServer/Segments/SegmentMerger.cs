using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Merges a node's small segments (uploaded time slices of its history) of one hour, so that a query reads few objects.</summary>
/// <remarks>
/// It writes the result before it deletes the parts, and deletes only what a stored segment covers. So it may be killed at any step, and two replicas may
/// merge the same hour.
/// </remarks>
internal sealed class SegmentMerger(IObjectStore store, SegmentCatalog catalog) : IDisposable
{
    /// <summary>Larger segments are left as they are. A merge takes up to four times the size of its parts.</summary>
    private const int MaxBatchBytes = 16 << 20;

    private static readonly TimeSpan s_interval = TimeSpan.FromMinutes(5);

    /// <summary>For the parts of all merges that run at a time.</summary>
    private readonly MemoryBudget _memory = new(MaxBatchBytes >> 20);

    /// <summary>Whether a merge is due after an upload: the segment ends an hour, or reaches into the next interval.</summary>
    /// <remarks>Intervals count from the start of the node's series (its unbroken sequence of segments), so nodes are merged at different times.</remarks>
    public static bool IsDue(SegmentId id) =>
        id.To == SegmentId.HourOf(id.To) || (long)((id.From - id.Series) / s_interval) != (long)((id.To - id.Series) / s_interval);

    /// <exception cref="InvalidDataException">A segment has an invalid record.</exception>
    public async Task MergeAsync(NodeName node, DateTimeOffset hour, CancellationToken cancellationToken)
    {
        var stored = await catalog.ListHourAsync(node, hour, cancellationToken);
        foreach (var batch in Batches(SegmentCatalog.WithoutCovered(stored)))
        {
            if (batch is [var only] && !stored.Exists(other => other != only && only.Id.Covers(other.Id)))
                continue;
            using var memory = _memory.Open();
            await memory.ResizeAsync(batch.Sum(part => part.SizeBytes), cancellationToken);
            var parts = new List<Segment>();
            foreach (var (id, _) in batch)
            {
                // A damaged segment is kept, so that query results can report it.
                if (await catalog.ReadAsync(id, cancellationToken) is { } bytes && Segment.TryParse(id, bytes, out _) is { } part)
                {
                    parts.Add(part);
                    continue;
                }
                await ReplaceAsync(parts, stored, cancellationToken);
                parts.Clear();
            }
            await ReplaceAsync(parts, stored, cancellationToken);
        }
    }

    public void Dispose() => _memory.Dispose();

    /// <summary>Groups segments that follow each other.</summary>
    private static List<List<StoredSegment>> Batches(List<StoredSegment> segments)
    {
        var (batches, bytes) = (new List<List<StoredSegment>>(), 0L);
        foreach (var segment in segments)
        {
            bytes += segment.SizeBytes;
            if (batches is not [.., [.., var last]] || !segment.Id.Follows(last.Id) || bytes > MaxBatchBytes)
            {
                batches.Add([]);
                bytes = segment.SizeBytes;
            }
            batches[^1].Add(segment);
        }
        return batches;
    }

    private async Task ReplaceAsync(List<Segment> parts, List<StoredSegment> stored, CancellationToken cancellationToken)
    {
        if (parts.Count == 0)
            return;
        if ((parts is [var only] ? only : Segment.TryMerge(parts)) is not { } merged)
        {
            await ReplaceAsync(parts[..(parts.Count / 2)], stored, cancellationToken);
            await ReplaceAsync(parts[(parts.Count / 2)..], stored, cancellationToken);
            return;
        }

        if (parts.Count > 1)
            await store.PutAsync(merged.Id.Key, merged.Bytes, cancellationToken);
        await store.DeleteAsync(stored.Select(part => part.Id).Where(id => id != merged.Id && merged.Id.Covers(id)).Select(id => id.Key), cancellationToken);
    }
}
