using Fabric.Actors;
using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Splits a node's journals and flow records into consecutive segments for upload, while its agent writes them. Not thread-safe.</summary>
/// <remarks>It assumes that each segment reaches the archive. After a failure, create a new instance from the archive's position.</remarks>
/// <param name="journal">The path of the node's journal. The other files are beside it.</param>
public sealed class NodeExporter(NodeName node, string journal, UploadPosition start)
{
    /// <summary>The segment durations that limit size during catch-up. Each divides an hour. If a segment is too large, the next shorter one is used.</summary>
    private static readonly TimeSpan[] s_maxLengths = [TimeSpan.FromMinutes(15), TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(5)];

    private TrafficChangeReader _traffic = new(TrafficFile.PathForJournal(journal));
    private SegmentHeader? _last = start.Last is { } last && last.Id.To > start.AcceptsSince ? last : null;
    private int _lengthIndex;

    public int MaxSegmentBytes { get; init; } = Segment.MaxBytes;

    /// <summary>The time from which the node's files are complete.</summary>
    /// <exception cref="HistoryException">The journal is missing or empty.</exception>
    /// <exception cref="JournalException">A file is damaged.</exception>
    public static async Task<DateTimeOffset> ReadHistoryStartAsync(string journal, CancellationToken cancellationToken)
    {
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        List<DateTimeOffset?> times = [await history.FirstStateTimeAsync(cancellationToken)];
        foreach (var feature in FeatureJournal.All)
        {
            await using var featureHistory = await feature.OpenSiblingAsync(journal, cancellationToken);
            if (featureHistory is { Extent: { DroppedThrough: > 0, FirstTime: not null } })
                times.Add(await featureHistory.FirstStateTimeAsync(cancellationToken));
        }
        if (TrafficFile.PathForJournal(journal) is var traffic && File.Exists(traffic))
            times.Add(TrafficChangeReader.ReadRetentionCutoff(traffic));
        return times.Max()!.Value;
    }

    /// <returns>Null if the archive already reaches up to now.</returns>
    /// <exception cref="HistoryException">The journal is missing or empty.</exception>
    /// <exception cref="JournalException">The node's own journal is damaged, or a file can't be read at present.</exception>
    public async Task<Segment?> ReadNextAsync(NodeIdentity identity, DateTimeOffset now, CancellationToken cancellationToken)
    {
        now = SegmentId.Floor(now, TimeSpan.FromMilliseconds(1));
        if (_last?.Id.To >= now)
            return null;
        await using var history = await NodeHistory.OpenAsync(journal, cancellationToken);
        var segment = _last?.Identity.Uid == identity.Uid
            ? await ReadAsync(history, IdOf(_last.Id.Series, _last.Id.To, now), identity, _last.Journals, cancellationToken)
            : null;
        if (segment is null)
        {
            var from = new[] { _last?.Id.To, start.AcceptsSince, await history.FirstStateTimeAsync(cancellationToken) }.Max()!.Value;
            segment = from < now ? await ReadAsync(history, IdOf(from, from, now), identity, [], cancellationToken) : null;
        }
        if (segment?.Bytes.Length > MaxSegmentBytes && _lengthIndex + 1 < s_maxLengths.Length)
        {
            // Retry with a shorter segment and a new reader: the old reader would omit the rows of the discarded segment.
            (_lengthIndex, _traffic) = (_lengthIndex + 1, new TrafficChangeReader(TrafficFile.PathForJournal(journal)));
            return await ReadNextAsync(identity, now, cancellationToken);
        }

        if (segment?.Id.To is { } end && end == SegmentId.Floor(end, s_maxLengths[0]))
            _lengthIndex = 0;
        _last = segment?.Header ?? _last;
        return segment;
    }

    private SegmentId IdOf(DateTimeOffset series, DateTimeOffset from, DateTimeOffset now) =>
        new(node, series, from, new[] { now, SegmentId.Floor(from, s_maxLengths[_lengthIndex]) + s_maxLengths[_lengthIndex] }.Min());

    /// <returns>Null if a journal can't be resumed where the last segment ended. A new series (unbroken sequence of segments) must then begin.</returns>
    private async Task<Segment?> ReadAsync(
        NodeHistory history, SegmentId id, NodeIdentity identity, IEnumerable<JournalPosition> positions, CancellationToken cancellationToken)
    {
        using var writer = new SegmentWriter();
        var (main, ends, unreadable) = (new JournalExporter(history, null, writer, cancellationToken), new List<JournalPosition?>(), new List<string>());
        if (!await TryAddAsync(main, JournalRecords.NodeJournal))
            return null;
        foreach (var feature in FeatureJournal.All)
        {
            try
            {
                await using var featureHistory = await feature.OpenSiblingAsync(journal, cancellationToken);
                var featureExporter = featureHistory is null ? null : new JournalExporter(featureHistory, feature, writer, cancellationToken);
                if (!await TryAddAsync(featureExporter, feature.FileName))
                    return null;
            }
            catch (JournalException e) when (!e.IsTransient)
            {
                if (positions.Any(position => position.File == feature.FileName))
                    return null;
                unreadable.Add(feature.FileName);
            }
        }
        var hasFlowRecords = AddFlowRecords(id, writer, unreadable);
        return writer.Finish(new SegmentHeader(
            id, identity, [.. ends.OfType<JournalPosition>()], hasFlowRecords,
            [.. main.InitialTerms.Distinct()], [.. main.AddedTerms.Distinct()], [.. unreadable]));

        async Task<bool> TryAddAsync(JournalExporter? export, string file)
        {
            var position = positions.FirstOrDefault(p => p.File == file);
            if (position is not null && (export is null || !await export.CanResumeAsync(position)))
                return false;
            ends.Add(export is null ? null : await export.WriteAsync(id, position));
            return true;
        }
    }

    private bool AddFlowRecords(SegmentId id, SegmentWriter writer, List<string> unreadable)
    {
        if (!File.Exists(TrafficFile.PathForJournal(journal)))
            return false;
        try
        {
            _traffic.Read(id.From, id.To, id.IsSelfContained, (key, write) => writer.Add($"{TrafficFile.Name}/{key}", write));
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            unreadable.Add(TrafficFile.Name);
        }
        return true;
    }
}
