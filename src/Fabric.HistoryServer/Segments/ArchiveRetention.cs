using System.Collections.Concurrent;
using System.Net;
using Fabric.Actors;
using Fabric.Archive;

namespace Fabric.HistoryServer;

/// <summary>
/// Deletes the oldest segments (uploaded time slices of nodes' history), an hour at a time, to keep the archive within its age and size limits. Every
/// replica does that, with the same result.
/// </summary>
internal sealed class ArchiveRetention(IObjectStore store, SegmentCatalog catalog, NodeIndex index, Retention limits, TimeProvider time)
{
    /// <summary>Segment sizes are rounded up to this file system block size.</summary>
    private const int BlockBytes = 4096;

    /// <summary>How many older hours each retention pass measures again, to count segments that other replicas have added.</summary>
    private const int RemeasuredHoursPerPass = 8;

    private readonly ConcurrentDictionary<DateTimeOffset, Usage> _hours = [];
    private long _deletedBeforeTicks;
    private volatile bool _isFull;

    public long UsedBytes => _hours.Values.Sum(hour => hour.Bytes);

    public DateTimeOffset? Oldest => _hours.Where(hour => hour.Value.Bytes > 0).Min(hour => (DateTimeOffset?)hour.Key);

    public DateTimeOffset Cutoff =>
        new(Math.Max(SegmentId.HourOf(time.GetUtcNow() - limits.Age).UtcTicks, Volatile.Read(ref _deletedBeforeTicks)), TimeSpan.Zero);

    /// <exception cref="ArchiveException">The segment would be deleted at once, or the newest hour alone exceeds the size limit.</exception>
    public void EnsureWithinLimits(SegmentId id)
    {
        if (id.To <= Cutoff)
            throw new ArchiveException(HttpStatusCode.Conflict, $"{id.Key} is older than the archive's retention period");
        if (_isFull)
            throw new ArchiveException(HttpStatusCode.InsufficientStorage, $"one hour of history exceeds {limits.SizeBytes >> 20} MiB: raise its --size");
    }

    public void RecordUpload(SegmentId id, long bytes) =>
        _hours.AddOrUpdate(SegmentId.HourOf(id.From), new Usage(bytes, null), (_, before) => new Usage(before.Bytes + bytes, null));

    public async Task EnforceAsync(CancellationToken cancellationToken)
    {
        var (hours, current) = (await catalog.ListHoursAsync(null, null, cancellationToken), SegmentId.HourOf(time.GetUtcNow()));
        foreach (var gone in _hours.Keys.Except(hours))
            _hours.TryRemove(gone, out _);
        var changed = hours.Where(hour => hour >= current.AddHours(-1) || _hours.GetValueOrDefault(hour)?.MeasuredAt is null);
        foreach (var hour in changed.Union(hours.OrderBy(hour => _hours.GetValueOrDefault(hour)?.MeasuredAt).Take(RemeasuredHoursPerPass)).ToList())
        {
            var segments = await catalog.ListHourAsync(null, hour, cancellationToken);
            _hours[hour] = new Usage(segments.Sum(segment => (segment.SizeBytes + BlockBytes - 1) / BlockBytes * BlockBytes), time.GetUtcNow());
        }
        foreach (var hour in hours.TakeWhile(hour => hour < current && (hour < Cutoff || UsedBytes > limits.SizeBytes)))
        {
            Volatile.Write(ref _deletedBeforeTicks, Math.Max(_deletedBeforeTicks, hour.AddHours(1).UtcTicks));
            await store.DeleteFolderAsync(SegmentId.FolderOf(hour), cancellationToken);
            _hours.TryRemove(hour, out _);
        }
        _isFull = UsedBytes > limits.SizeBytes;
        await index.DeleteBeforeAsync(Cutoff, cancellationToken);
    }

    /// <param name="MeasuredAt">Null if a segment was added since the last measurement.</param>
    private sealed record Usage(long Bytes, DateTimeOffset? MeasuredAt);
}
