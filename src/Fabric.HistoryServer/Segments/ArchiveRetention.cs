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
/// <remarks>A node may exceed its quota while the archive has room. After that it loses its own oldest hours, before any other node does.</remarks>
internal sealed class ArchiveRetention(IObjectStore store, SegmentCatalog catalog, NodeIndex index, Retention limits, TimeProvider time)
{
    /// <summary>The part of a volume's bytes and inodes that segments may take. The rest is for the index, and for the uploads between two passes.</summary>
    private const double ByteShare = 0.9, InodeShare = 0.8;

    /// <summary>The smallest quota, as a part of the archive.</summary>
    private const double MinQuota = 0.1;

    /// <summary>How far a node above its quota may fill the archive between two passes.</summary>
    private const double MaxLoad = 1.05;

    /// <summary>A pass goes on after an hour that can't be deleted, but not through the whole archive.</summary>
    private const int MaxFailuresPerPass = 3;

    private readonly ArchiveUsage _usage = new(catalog, time);
    private readonly IndexQuota _indexQuota = new(limits, time);

    /// <summary>For each node that has exceeded its quota, the end of its last deleted hour.</summary>
    private readonly ConcurrentDictionary<NodeName, DateTimeOffset> _trimmedBefore = [];

    private readonly ArchiveClock _clock = new(store, catalog, time);
    private long _deletedBeforeTicks;

    /// <summary>Why uploads are refused; null while the archive is within its limits.</summary>
    private volatile string? _fullReason;

    public long UsedBytes => _usage.Total.Bytes;

    public DateTimeOffset? Oldest => _usage.Oldest;

    /// <summary>A node's part of the archive: about twice an equal share, so that ordinary differences between nodes cost none of them history.</summary>
    private double Quota => Math.Max(MinQuota, 2.0 / (Math.Max(1, _usage.NodeCount) + 1));

    public async Task<DateTimeOffset> ReadCutoffAsync(NodeName node, CancellationToken cancellationToken) =>
        new[] { await ReadCutoffAsync(cancellationToken), _trimmedBefore.GetValueOrDefault(node) }.Max();

    /// <exception cref="ArchiveException">The segment would be deleted at once, its node exceeds its quota, or the archive stays above its size limit.</exception>
    public async Task EnsureWithinLimitsAsync(Segment segment, CancellationToken cancellationToken)
    {
        var id = segment.Id;
        if (_fullReason is { } reason)
            throw new ArchiveException(HttpStatusCode.InsufficientStorage, reason);
        if (id.To <= await ReadCutoffAsync(id.Node, cancellationToken))
            throw new ArchiveException(HttpStatusCode.Conflict, $"{id.Key} is older than the archive's retention period");
        if (FindExceededQuota(segment) is { } limit)
            throw new ArchiveException(HttpStatusCode.InsufficientStorage, $"the history of {id.Node} exceeds its quota of {limit.Name}: {limit.Remedy}");
        _indexQuota.EnsureRoom(segment.Header);
    }

    public void RecordUpload(Segment segment)
    {
        _usage.Add(segment.Id, UsageOf(segment));
        _indexQuota.Record(segment.Header);
    }

    /// <exception cref="ArchiveException">The storage can't be listed, or something could not be deleted.</exception>
    public async Task EnforceAsync(CancellationToken cancellationToken)
    {
        await _clock.SaveAsync(cancellationToken);
        var cutoff = await ReadCutoffAsync(cancellationToken);
        var (hours, current) = (await catalog.ListHoursAsync(null, null, cancellationToken), SegmentId.HourOf(time.GetUtcNow()));
        await _usage.RefreshAsync(hours, cancellationToken);

        var (storage, failures) = (store.ReadStatus(), new List<ArchiveException>());
        var finishedHours = hours.TakeWhile(hour => hour < current).ToList();
        var expired = finishedHours.TakeWhile(hour => hour < cutoff).ToList();
        var kept = finishedHours[expired.Count..];
        await DeleteAsync(expired, DeleteHourAsync);
        foreach (var node in IsFull() ? _usage.LargeNodes.Where(IsAboveQuota).ToList() : [])
        {
            var ownHours = kept.Where(hour => _usage.Of(node, hour).Files > 0);
            await DeleteAsync(ownHours.TakeWhile(_ => IsFull() && IsAboveQuota(node)), hour => TrimAsync(node, hour, cancellationToken));
        }
        await DeleteAsync(kept.TakeWhile(_ => IsFull()), DeleteHourAsync);

        _fullReason = (IsFull() ? LimitOf(_usage.Total, storage) : null, failures) switch
        {
            (null, _) => null,
            ({ } limit, [var failure, ..]) => $"the archive exceeds {limit.Name}, and its oldest hours can't be deleted: {failure.Message}",
            ({ } limit, _) => $"one hour of history exceeds {limit.Name}: {limit.Remedy}",
        };
        if (failures is [var first, ..])
            throw first;
        await index.DeleteBeforeAsync(await ReadCutoffAsync(cancellationToken), cancellationToken);

        bool IsFull() => LimitOf(_usage.Total, storage).Load > 1;

        bool IsAboveQuota(NodeName node) => Quota < 1 && LimitOf(_usage.Of(node), storage).Load > Quota;

        async Task DeleteHourAsync(DateTimeOffset hour)
        {
            Volatile.Write(ref _deletedBeforeTicks, Math.Max(_deletedBeforeTicks, hour.AddHours(1).UtcTicks));
            await store.DeleteFolderAsync(SegmentId.FolderOf(hour), cancellationToken);
            _usage.Forget(hour);
        }

        async Task DeleteAsync(IEnumerable<DateTimeOffset> oldestFirst, Func<DateTimeOffset, Task> delete)
        {
            foreach (var hour in oldestFirst.TakeWhile(_ => failures.Count < MaxFailuresPerPass))
            {
                try
                {
                    await delete(hour);
                }
                catch (ArchiveException e)
                {
                    failures.Add(e);
                }
            }
        }
    }

    /// <summary>An upload's index entries are files too, until they are packed.</summary>
    private static Usage UsageOf(Segment segment) =>
        new(segment.Bytes.Length, 1 + Math.Min(segment.Header.AddedTerms.Length + segment.Header.InitialTerms.Length, NodeIndex.MaxSingleEntries), 0);

    private async Task<DateTimeOffset> ReadCutoffAsync(CancellationToken cancellationToken)
    {
        var expiredBefore = SegmentId.HourOf((await _clock.ReadAsync(cancellationToken)).Earliest - limits.Age);
        return new DateTimeOffset(Math.Max(expiredBefore.UtcTicks, Volatile.Read(ref _deletedBeforeTicks)), TimeSpan.Zero);
    }

    private async Task TrimAsync(NodeName node, DateTimeOffset hour, CancellationToken cancellationToken)
    {
        _trimmedBefore[node] = new[] { _trimmedBefore.GetValueOrDefault(node), hour.AddHours(1) }.Max();
        await store.DeleteFolderAsync($"{SegmentId.FolderOf(hour)}{node}/", cancellationToken);
        await _usage.MeasureAsync(hour, cancellationToken);
    }

    private Limit? FindExceededQuota(Segment segment)
    {
        var quota = Quota;
        if (quota >= 1)
            return null;
        var (node, hour, storage) = (segment.Id.Node, SegmentId.HourOf(segment.Id.From), store.ReadStatus());
        var added = Usage.OfFile(segment.Bytes.Length);

        // No pass deletes the current hour, so other nodes would have to make room for it.
        var isUnfinished = hour >= SegmentId.HourOf(time.GetUtcNow());
        var hourLimit = LimitOf(_usage.Of(node, hour) + added, storage);
        if (isUnfinished && hourLimit.Load > quota)
            return hourLimit;

        if (LimitOf(_usage.Total + added, storage).Load <= MaxLoad)
            return null;
        var nodeLimit = LimitOf(_usage.Of(node) + added, storage);
        return nodeLimit.Load > quota ? nodeLimit : null;
    }

    /// <summary>The limit to which a usage comes closest.</summary>
    private Limit LimitOf(Usage usage, StoreStatus storage)
    {
        var (volumeBytes, inodes) = (usage.Bytes + usage.Folders * Usage.BlockBytes, usage.Files + usage.Folders);
        Limit[] all =
        [
            new($"{limits.SizeBytes >> 20} MiB", "raise its --size", (double)usage.Bytes / limits.SizeBytes),
            new("the volume's size", "enlarge the volume", volumeBytes / (storage.CapacityBytes * ByteShare) ?? 0),
            new("the volume's inodes", "enlarge the volume", inodes / (storage.CapacityInodes * InodeShare) ?? 0),
        ];
        return all.MaxBy(limit => limit.Load)!;
    }

    /// <param name="Load">The part of the limit that is used.</param>
    private sealed record Limit(string Name, string Remedy, double Load);
}
