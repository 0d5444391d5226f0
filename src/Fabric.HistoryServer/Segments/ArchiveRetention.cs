using System.Collections.Concurrent;
using System.Net;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>
/// Deletes the oldest segments (uploaded time slices of nodes' history), an hour at a time, to keep the archive within its age and size limits. Every
/// replica does that, with the same result.
/// </summary>
internal sealed class ArchiveRetention(IObjectStore store, SegmentCatalog catalog, NodeIndex index, Retention limits, TimeProvider time)
{
    /// <summary>Segment sizes are rounded up to this file system block size. A folder takes a block too.</summary>
    private const int BlockBytes = 4096;

    /// <summary>The part of a volume's bytes and inodes that segments may take. The rest is for the index, and for the uploads between two passes.</summary>
    private const double ByteShare = 0.9, InodeShare = 0.8;

    /// <summary>How many older hours each retention pass measures again, to count segments that other replicas have added.</summary>
    private const int RemeasuredHoursPerPass = 8;

    /// <summary>A pass goes on after an hour that can't be deleted, but not through the whole archive.</summary>
    private const int MaxFailuresPerPass = 3;

    private readonly ConcurrentDictionary<DateTimeOffset, Usage> _hours = [];
    private long _deletedBeforeTicks;

    /// <summary>Why uploads are refused; null while the archive is within its limits.</summary>
    private volatile string? _fullReason;

    public long UsedBytes => _hours.Sum(hour => hour.Value.Bytes);

    public DateTimeOffset? Oldest => _hours.Where(hour => hour.Value.Bytes > 0).Min(hour => (DateTimeOffset?)hour.Key);

    public DateTimeOffset Cutoff =>
        new(Math.Max(SegmentId.HourOf(time.GetUtcNow() - limits.Age).UtcTicks, Volatile.Read(ref _deletedBeforeTicks)), TimeSpan.Zero);

    /// <exception cref="ArchiveException">The segment would be deleted at once, or the archive can't be brought below its size limit.</exception>
    public void EnsureWithinLimits(SegmentId id)
    {
        if (_fullReason is { } reason)
            throw new ArchiveException(HttpStatusCode.InsufficientStorage, reason);
        if (id.To <= Cutoff)
            throw new ArchiveException(HttpStatusCode.Conflict, $"{id.Key} is older than the archive's retention period");
    }

    public void RecordUpload(SegmentId id, long bytes) => _hours.AddOrUpdate(SegmentId.HourOf(id.From), new Usage(bytes, 1, 1, null),
        (_, before) => new Usage(before.Bytes + bytes, before.Files + 1, before.Folders, null));

    /// <exception cref="ArchiveException">The storage can't be listed, or something could not be deleted.</exception>
    public async Task EnforceAsync(CancellationToken cancellationToken)
    {
        var (hours, current) = (await catalog.ListHoursAsync(null, null, cancellationToken), SegmentId.HourOf(time.GetUtcNow()));
        foreach (var gone in _hours.Keys.Except(hours))
            _hours.TryRemove(gone, out _);
        var changed = hours.Where(hour => hour >= current.AddHours(-1) || _hours.GetValueOrDefault(hour)?.MeasuredAt is null);
        foreach (var hour in changed.Union(hours.OrderBy(hour => _hours.GetValueOrDefault(hour)?.MeasuredAt).Take(RemeasuredHoursPerPass)).ToList())
            _hours[hour] = await MeasureAsync(hour, cancellationToken);

        var (storage, failures) = (store.ReadStatus(), new List<ArchiveException>());
        var expired = hours.TakeWhile(hour => hour < current && (hour < Cutoff || FindExceededLimit(storage) is not null));
        foreach (var hour in expired.TakeWhile(_ => failures.Count < MaxFailuresPerPass))
        {
            Volatile.Write(ref _deletedBeforeTicks, Math.Max(_deletedBeforeTicks, hour.AddHours(1).UtcTicks));
            try
            {
                await store.DeleteFolderAsync(SegmentId.FolderOf(hour), cancellationToken);
                _hours.TryRemove(hour, out _);
            }
            catch (ArchiveException e)
            {
                failures.Add(e);
            }
        }

        _fullReason = (FindExceededLimit(storage), failures) switch
        {
            (null, _) => null,
            ({ } limit, [var failure, ..]) => $"the archive exceeds {limit.Name}, and its oldest hours can't be deleted: {failure.Message}",
            ({ } limit, _) => $"one hour of history exceeds {limit.Name}: {limit.Remedy}",
        };
        if (failures is [var first, ..])
            throw first;
        await index.DeleteBeforeAsync(Cutoff, cancellationToken);
    }

    private (string Name, string Remedy)? FindExceededLimit(StoreStatus storage)
    {
        var (bytes, files, folders) = (UsedBytes, _hours.Sum(hour => hour.Value.Files), _hours.Sum(hour => hour.Value.Folders));
        return bytes > limits.SizeBytes ? ($"{limits.SizeBytes >> 20} MiB", "raise its --size")
            : bytes + folders * BlockBytes > storage.CapacityBytes * ByteShare ? ("the volume's size", "enlarge the volume")
            : files + folders > storage.CapacityInodes * InodeShare ? ("the volume's inodes", "enlarge the volume")
            : null;
    }

    private async Task<Usage> MeasureAsync(DateTimeOffset hour, CancellationToken cancellationToken)
    {
        var (bytes, files, folders, node) = (0L, 0L, 1L, default(NodeName));
        await foreach (var (id, size) in catalog.EnumerateHourAsync(null, hour, cancellationToken))
        {
            bytes += (size + BlockBytes - 1) / BlockBytes * BlockBytes;
            (files, folders, node) = (files + 1, id.Node == node ? folders : folders + 1, id.Node);
        }
        return new Usage(bytes, files, folders, time.GetUtcNow());
    }

    /// <param name="MeasuredAt">Null if a segment was added since the last measurement.</param>
    private sealed record Usage(long Bytes, long Files, long Folders, DateTimeOffset? MeasuredAt);
}
