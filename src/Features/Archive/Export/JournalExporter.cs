using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Writes one journal's events, state and interned strings into a segment, the unit of upload to the history server.</summary>
/// <param name="feature">Null for the node's own journal.</param>
internal sealed class JournalExporter(NodeHistory history, FeatureJournal? feature, SegmentWriter writer, CancellationToken cancellationToken)
{
    private readonly string _file = feature?.FileName ?? JournalRecords.NodeJournal;
    private readonly int _level = history.Journal.Level;
    private readonly HashSet<long> _textIds = [];

    /// <summary>Search terms for the pods and addresses in the state at the segment's start. The server indexes nodes by them.</summary>
    public List<string> InitialTerms { get; } = [];

    /// <summary>Search terms for the pods and addresses in the segment's events.</summary>
    public List<string> AddedTerms { get; } = [];

    /// <summary>Whether the position belongs to this journal, and all later events are still retained.</summary>
    public async Task<bool> CanResumeAsync(JournalPosition position) =>
        position.Ordering >= await history.FirstStateOrderingAsync(cancellationToken)
        && (await EventAtAsync(position.Ordering) is { } e ? e.Crc32C == position.Checksum : position.Ordering == history.Extent.DroppedThrough);

    /// <param name="position">Where the previous segment ended; null if this unbroken sequence of segments has no data of this journal yet.</param>
    /// <returns>Null if the journal begins after the segment.</returns>
    public async Task<JournalPosition?> WriteAsync(SegmentId segment, JournalPosition? position)
    {
        var after = position?.Ordering ?? await FindStartAsync(segment.From);
        if (after > 0 && (position is null || segment.IsSelfContained))
            position = await WriteStateAsync(after);
        await foreach (var e in history.ReadEnvelopesAsync(after + 1, history.Extent.LastOrdering, cancellationToken))
        {
            // Check the wall time too: another node's fast clock advances the hybrid logical clock, which would delay the upload.
            if (e.Hlc.Time >= segment.To && e.WallTime >= segment.To)
                break;
            position = Write(e);
        }
        if (position is null || _textIds.Count == 0)
            return position;
        foreach (var text in await history.FindTextsAsync((id, last) => _textIds.Contains(id) || last > after && last <= position.Ordering, cancellationToken))
        {
            var clipped = text with { LastOrdering = Math.Min(text.LastOrdering, position.Ordering) };
            writer.Add($"{_file}/{JournalRecords.Text}/{text.Text.Id}", value => JournalRecords.Write(value, clipped));
        }
        return position;
    }

    /// <summary>The ordering (event number) of the last event before a time, or else the first ordering whose state can be rebuilt.</summary>
    private async Task<long> FindStartAsync(DateTimeOffset time)
    {
        if (history.Extent.FirstTime is null)
            return history.Extent.LastOrdering;
        if (time > await history.FirstStateTimeAsync(cancellationToken))
            return (await history.FindMomentAsync(new EventBound(null, time.AddMilliseconds(-1)), cancellationToken)).Ordering;
        return history.Extent.DroppedThrough == 0 ? 0 : await history.FirstStateOrderingAsync(cancellationToken) ?? history.Extent.LastOrdering;
    }

    private async Task<JournalPosition> WriteStateAsync(long ordering)
    {
        var snapshot = feature?.ToSnapshot((await feature.ReadAsync(history.Journal, ordering, cancellationToken)).State, ordering);
        if (snapshot is null)
        {
            var state = (await history.StateAtAsync(new Moment(ordering, default, null), cancellationToken)).State;
            _textIds.UnionWith(ReferencedTextIds.Of(state));
            InitialTerms.AddRange(IndexTerms.Of(state));
            snapshot = NodeStateSnapshot.Of(state);
        }
        writer.Add($"{_file}/{JournalRecords.State}/{ordering}", value => JournalRecords.Write(value, snapshot));
        // Include the preceding event, which tells readers since when the state has applied.
        return await EventAtAsync(ordering) is { } last ? Write(last) : new JournalPosition(_file, _level, ordering, 0);
    }

    private JournalPosition Write(EventEnvelope e)
    {
        writer.Add($"{_file}/{JournalRecords.Event}/{e.Ordering}", value => JournalRecords.Write(value, e));
        if (feature is null && history.Events.TryDecode(e.Manifest, e.Payload.Span, out var decoded))
        {
            _textIds.UnionWith(ReferencedTextIds.Of(e.Stream, decoded));
            AddedTerms.AddRange(IndexTerms.Of(decoded));
        }
        return new JournalPosition(_file, _level, e.Ordering, e.Crc32C);
    }

    private ValueTask<EventEnvelope?> EventAtAsync(long ordering) =>
        history.ReadEnvelopesAsync(ordering, ordering, cancellationToken).FirstOrDefaultAsync(cancellationToken);
}
