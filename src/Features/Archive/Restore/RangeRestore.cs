using System.Collections.Immutable;
using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Restores nodes' history for one query's time range from archived segments (time slices), and reports the gaps. Thread-safe.</summary>
public sealed class RangeRestore(ISegmentSource source, HistoryRange range)
{
    private const int MaxAttempts = 3;

    /// <summary>The margin before the range, because a diagnosis also reads the connection attempts just before it.</summary>
    private static readonly TimeSpan s_lookBack = TimeSpan.FromMinutes(5);

    /// <summary>How far back a point-in-time query looks for causes.</summary>
    private static readonly TimeSpan s_causeLookBack = TimeSpan.FromDays(1);

    private long _usedBytes;

    /// <summary>The total size limit for all nodes' segments. The restored files need about ten times as much disk space on the querying node.</summary>
    public long MaxBytes { get; init; } = 256 << 20;

    public Task<SegmentList> ListAsync(NodeName node, CancellationToken cancellationToken) =>
        source.ListAsync(node, range.Since - s_lookBack ?? range.Until - s_causeLookBack, range.Until + TrafficChangeReader.MaxDelay, cancellationToken);

    /// <param name="folder">The destination folder, which is created if missing.</param>
    /// <exception cref="HistoryException">The archive has no usable data for that node and time.</exception>
    public async Task<RestoredNode> RestoreAsync(NodeName node, string folder, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var (all, gaps) = ((await ListAsync(node, cancellationToken)).Segments, new List<MissingHistory>());
            var chosen = Reserve(all);
            if (chosen.Count < all.Length)
                gaps.Add(Before(all[^(chosen.Count + 1)].Id.To, $"exceeds the query limit of {MaxBytes >> 20} MiB: narrow the time range"));
            // Series is when the node's unbroken sequence of segments began, so a later first segment means that earlier ones are gone.
            else if (all is [{ Id: var first }, ..] && first.From > range.Since && first.From > first.Series)
                gaps.Add(Before(first.From, "is no longer kept"));
            using var restore = new NodeRestore(Path.Combine(folder, $"{attempt}"), range.OnlyFile is { } file ? new HashSet<string> { file } : NodeRestore.AllFiles);
            if (await TryAddSegmentsAsync(restore, chosen, gaps, cancellationToken))
            {
                return restore.Finish(range.Until).FindAll(period => !(period.To <= range.Since)) is [_, ..] periods
                    ? new RestoredNode(node, [.. periods], [.. gaps.Distinct()])
                    : throw new HistoryException(gaps.FirstOrDefault()?.Text ?? "the history server has no data for that time");
            }
            Interlocked.Add(ref _usedBytes, -chosen.Sum(segment => segment.SizeBytes));
        }
        throw new HistoryException("the history server keeps replacing its segments; try again");
    }

    private static string Text(DateTimeOffset time) => Rfc3339TimeConverter.Text(time);

    private static MissingHistory Before(DateTimeOffset end, string reason) => new($"its history before {Text(end)} {reason}", To: end);

    private static MissingHistory Damaged(string file, DateTimeOffset hour) =>
        new($"its {file} was damaged in the hour from {Text(hour)}", hour, hour.AddHours(1));

    /// <summary>Selects the segments of the newest hours that fit the size limit, and counts them against it.</summary>
    private List<StoredSegment> Reserve(ImmutableArray<StoredSegment> segments)
    {
        var chosen = new List<StoredSegment>();
        foreach (var hour in segments.GroupBy(segment => SegmentId.HourOf(segment.Id.From)).Reverse())
        {
            var bytes = hour.Sum(segment => segment.SizeBytes);
            if (Interlocked.Add(ref _usedBytes, bytes) > MaxBytes)
            {
                Interlocked.Add(ref _usedBytes, -bytes);
                break;
            }
            chosen.InsertRange(0, hour);
        }
        return chosen;
    }

    /// <returns>False if a segment was merged into another meanwhile.</returns>
    private async Task<bool> TryAddSegmentsAsync(
        NodeRestore restore, List<StoredSegment> segments, List<MissingHistory> gaps, CancellationToken cancellationToken)
    {
        var (coveredUntil, reason) = (segments.FirstOrDefault()?.Id.From, (string?)null);
        foreach (var (id, _) in segments.Where(stored => restore.Accepts(stored.Id)))
        {
            if (await source.ReadAsync(id, cancellationToken) is not { } bytes)
                return false;
            if (Segment.TryParse(id, bytes, out var problem) is not { } segment)
            {
                reason ??= $"{id.Key} can't be read, because {problem}";
                continue;
            }
            var isReinstalled = restore.LastHeader is { } previous && previous.Identity.Uid != segment.Header.Identity.Uid;
            AddGap(id.From, reason ?? (isReinstalled ? "it was reinstalled" : null));
            if (range.Overlaps(id.From, id.To))
                gaps.AddRange(segment.Header.Unreadable.Select(file => Damaged(file, SegmentId.HourOf(id.From))));
            restore.Add(segment);
            (coveredUntil, reason) = (id.To, null);
        }
        if (segments is [.., var last])
            AddGap(last.Id.To, reason);
        return true;

        void AddGap(DateTimeOffset end, string? cause)
        {
            if (coveredUntil is { } start && start < end && range.Overlaps(start, end))
                gaps.Add(new($"its history from {Text(start)} to {Text(end)} is missing{(cause is null ? "" : $": {cause}")}", start, end));
        }
    }
}
