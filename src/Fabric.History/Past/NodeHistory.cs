using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Queries one node's journal, and rebuilds the state at any retained moment.</summary>
/// <remarks>
/// An ordering is an event's position in the journal. Read-only and thread-safe. An agent may write concurrently: each call sees the events committed so
/// far.
/// </remarks>
public sealed partial class NodeHistory : IAsyncDisposable
{
    // Read in batches, because an open read blocks SQLite's WAL checkpoints.
    private const int BatchSize = 4096;

    // Appends to different streams may commit out of timestamp order, by at most this many events.
    private const int MaxReordering = 64;

    private readonly SqliteNodeJournal _journal;
    private readonly EventCatalog _events;

    /// <summary>The persistence id of the snapshots of the whole journal's state.</summary>
    private readonly PersistenceId _snapshotId;

    private NodeHistory(string path, SqliteNodeJournal journal, JournalExtent extent, EventCatalog events, PersistenceId snapshotId) =>
        (Path, _journal, Extent, _events, _snapshotId) = (path, journal, extent, events, snapshotId);

    public string Path { get; }

    public INodeJournal Journal => _journal;

    public static EventCatalog Catalog => NodeEvents.Catalog;

    /// <summary>The event types of this journal.</summary>
    public EventCatalog Events => _events;

    /// <summary>The journal's retained range at the time it was opened.</summary>
    public JournalExtent Extent { get; }

    /// <exception cref="HistoryException">There is no such file, or it holds no event.</exception>
    /// <exception cref="JournalException">The file is not a journal, is damaged, or has a newer format.</exception>
    public static Task<NodeHistory> OpenAsync(string path, CancellationToken cancellationToken) =>
        OpenAsync(path, Catalog, NodeStateSnapshot.Id, cancellationToken);

    /// <param name="events">The event types in the file: the node's or a feature's.</param>
    /// <param name="snapshotId">The persistence id of the state snapshots.</param>
    internal static async Task<NodeHistory> OpenAsync(string path, EventCatalog events, PersistenceId snapshotId, CancellationToken cancellationToken)
    {
        BundleFormat.RequireJournal(path);
        var journal = SqliteNodeJournal.OpenReadOnly(path);
        try
        {
            var extent = await journal.ReadExtentAsync(cancellationToken);
            return extent.LastOrdering == 0
                ? throw new HistoryException($"the journal at {path} is empty")
                : new NodeHistory(path, journal, extent, events, snapshotId);
        }
        catch
        {
            await journal.DisposeAsync();
            throw;
        }
    }

    /// <summary>The moment of an ordering or a time; the newest one if <paramref name="at"/> is null.</summary>
    /// <remarks>A time means hybrid logical clock (HLC) time, which never goes back when the host's clock does.</remarks>
    /// <exception cref="HistoryException">The moment is outside the journal's range.</exception>
    public async Task<Moment> FindMomentAsync(EventBound? at, CancellationToken cancellationToken)
    {
        if (at?.Ordering is { } ordering)
        {
            if (ordering > Extent.LastOrdering || ordering < Extent.FirstOrdering)
                throw OutOfRange($"#{ordering}");
            return new Moment(ordering, (await ReadFirstEventAsync(ordering, cancellationToken))!.Hlc.Time, null);
        }
        if (at?.Time is not { } time)
            return new Moment(Extent.LastOrdering, Extent.LastTime!.Value, null);
        var last = await FindOrderingAtAsync(time, cancellationToken);
        if (last < Extent.FirstOrdering)
            throw OutOfRange(at.ToString());
        return new Moment(last, time, await FindGapAsync(last, time, cancellationToken));
    }

    /// <summary>Rebuilds the state at a moment from the last snapshot and the events after it.</summary>
    /// <param name="baseState">A state rebuilt earlier. Replay starts from it if it lies between the snapshot and the moment.</param>
    /// <exception cref="HistoryException">Events that it needs were dropped by the journal's retention.</exception>
    public async Task<PastState> StateAtAsync(Moment moment, CancellationToken cancellationToken, PastState? baseState = null)
    {
        var stored = await _journal.ReadSnapshotAtAsync(NodeStateSnapshot.Id, moment.Ordering, cancellationToken);
        var state = baseState is { StopReason: null } && baseState.State.Ordering <= moment.Ordering && baseState.State.Ordering >= (stored?.SequenceNr ?? 0)
            ? baseState.State
            : NodeStateSnapshot.Read(stored) ?? NodeState.Initial;
        if (state.Ordering < Extent.DroppedThrough)
            throw await StateDroppedErrorAsync(moment, cancellationToken);
        string? stopReason = null;
        await foreach (var e in ReadEnvelopesAsync(state.Ordering + 1, moment.Ordering, cancellationToken))
        {
            if (Decode(e) is not { } decoded)
            {
                stopReason = $"event #{e.Ordering} is {e.Manifest}, which this version does not know";
                break;
            }
            state = state.Apply(e, decoded);
        }
        return new PastState(moment, state, stopReason);
    }

    /// <summary>The state at a time, an ordering, or now.</summary>
    public async Task<PastState> StateAtAsync(EventBound? at, CancellationToken cancellationToken) =>
        await StateAtAsync(await FindMomentAsync(at, cancellationToken), cancellationToken);

    /// <summary>Reads an inclusive range of orderings. Unknown event types are skipped.</summary>
    public async IAsyncEnumerable<RecordedEvent> ReadEventsAsync(
        long from, long through, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var e in ReadEnvelopesAsync(from, through, cancellationToken))
        {
            if (Decode(e) is { } decoded)
                yield return new RecordedEvent(e, decoded);
        }
    }

    /// <summary>Reads a stream's events, oldest first. Unknown event types are skipped.</summary>
    public async IAsyncEnumerable<RecordedEvent> ReadStreamAsync(
        PersistenceId stream, long fromSequenceNr, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var e in _journal.ReadAsync(stream, fromSequenceNr, cancellationToken))
        {
            if (Decode(e) is { } decoded)
                yield return new RecordedEvent(e, decoded);
        }
    }

    public ValueTask<JournalSummary> SummarizeAsync(CancellationToken cancellationToken) => _journal.SummarizeAsync(cancellationToken);

    /// <summary>All periods during which the journal could not be written, oldest first.</summary>
    public async Task<ImmutableArray<HistoryGap>> ListGapsAsync(CancellationToken cancellationToken)
    {
        var gaps = new HashSet<HistoryGap>();
        foreach (var e in await FindAsync(new EventSearch(HistoryGap.Criterion), cancellationToken))
        {
            if (HistoryGap.FromEvent(e.Event) is { } gap)
                gaps.Add(gap);
        }
        return [.. gaps.OrderBy(g => g.From).ThenBy(g => g.To)];
    }

    /// <summary>Resolves an event reference; null if the journal has dropped the event.</summary>
    public async Task<RecordedEvent?> FindAsync(EventReference reference, CancellationToken cancellationToken)
    {
        switch (reference)
        {
            case EventReference.Text text when await _journal.ReadTextOrderingAsync(text.Id, cancellationToken) is { } ordering:
                await foreach (var e in ReadEventsAsync(ordering, ordering, cancellationToken))
                    return e;
                return null;
            case EventReference.Event { Stream: var stream, Name: var name }:
                var criterion = new EventCriterion.All(new EventCriterion.InStream(stream), new EventCriterion.ManifestName(name));
                return (await FindAsync(new EventSearch(criterion, Limit: 1, NewestFirst: true), cancellationToken)).FirstOrDefault();
            default:
                return null;
        }
    }

    /// <summary>The ordering of the oldest snapshot of the state that is not before <paramref name="from"/>; null if there is none.</summary>
    internal ValueTask<long?> FindSnapshotAsync(long from, CancellationToken cancellationToken) =>
        _journal.FindSnapshotAsync(_snapshotId, from, cancellationToken);

    /// <inheritdoc cref="SqliteNodeJournal.ScanAsync"/>
    internal ValueTask ScanAsync(long from, long through, Action<EventHeader> visit, CancellationToken cancellationToken) =>
        _journal.ScanAsync(from, through, visit, cancellationToken);

    /// <inheritdoc cref="SqliteNodeJournal.ReadAtPositionsAsync"/>
    internal ValueTask<ImmutableArray<EventEnvelope>?> ReadAtPositionsAsync(IReadOnlyCollection<long> orderings, CancellationToken cancellationToken) =>
        _journal.ReadAtPositionsAsync(orderings, cancellationToken);

    internal ValueTask CopyAsync(string path, JournalRange range, IJournalRewriter? rewriter, CancellationToken cancellationToken) =>
        _journal.CopyAsync(path, range, rewriter, cancellationToken);

    public ValueTask DisposeAsync() => _journal.DisposeAsync();

    /// <inheritdoc cref="SqliteNodeJournal.FindTextsAsync"/>
    public ValueTask<List<StoredText>> FindTextsAsync(Func<long, long, bool> isWanted, CancellationToken cancellationToken) =>
        _journal.FindTextsAsync(isWanted, cancellationToken);

    /// <summary>Reads an inclusive range of orderings, without decoding the events.</summary>
    public async IAsyncEnumerable<EventEnvelope> ReadEnvelopesAsync(
        long from, long through, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var batch = new List<EventEnvelope>();
        do
        {
            batch.Clear();
            await foreach (var e in _journal.ReadAllAsync(from, cancellationToken))
            {
                if (e.Ordering > through || batch.Count == BatchSize)
                    break;
                batch.Add(e);
            }
            foreach (var e in batch)
                yield return e;
            from = batch.Count > 0 ? batch[^1].Ordering + 1 : from;
        }
        while (batch.Count == BatchSize);
    }

    private IEvent? Decode(EventEnvelope e) => _events.TryDecode(e.Manifest, e.Payload.Span, out var decoded) ? decoded : null;

    private async Task<EventEnvelope?> ReadFirstEventAsync(long ordering, CancellationToken cancellationToken)
    {
        await foreach (var e in _journal.ReadAllAsync(ordering, cancellationToken))
            return e;
        return null;
    }

    /// <summary>The highest ordering up to which no event is later than the time.</summary>
    private async Task<long> FindOrderingAtAsync(DateTimeOffset time, CancellationToken cancellationToken)
    {
        var (low, high) = (Extent.FirstOrdering, Extent.LastOrdering + 1);
        while (low < high)
        {
            var middle = low + (high - low) / 2;
            var e = await ReadFirstEventAsync(middle, cancellationToken);
            if (e is null || e.Hlc.Time > time)
                high = middle;
            else
                low = e.Ordering + 1;
        }
        await foreach (var e in ReadEnvelopesAsync(Math.Max(Extent.FirstOrdering, low - MaxReordering), low - 1, cancellationToken))
        {
            if (e.Hlc.Time > time)
                return e.Ordering - 1;
        }
        return low - 1;
    }

    /// <summary>Finds the gap that contains a time. A gap is recorded only after it ends, so the following events are searched.</summary>
    private async Task<HistoryGap?> FindGapAsync(long last, DateTimeOffset time, CancellationToken cancellationToken)
    {
        const int Lookahead = 256;
        await foreach (var e in ReadEventsAsync(last + 1, last + Lookahead, cancellationToken))
        {
            if (HistoryGap.FromEvent(e.Event) is { } gap && gap.From <= time)
                return gap;
        }
        return null;
    }

    /// <summary>The earliest ordering whose state can be rebuilt; null if there is none.</summary>
    /// <remarks>The event with this ordering may have been dropped; <see cref="FindMomentAsync"/> then refuses the ordering.</remarks>
    public async Task<long?> FirstStateOrderingAsync(CancellationToken cancellationToken) => Extent.DroppedThrough == 0
        ? Extent.FirstOrdering
        : await FindSnapshotAsync(Extent.DroppedThrough, cancellationToken);

    /// <summary>The earliest time whose state can be rebuilt; the journal's newest time if there is none.</summary>
    public async Task<DateTimeOffset> FirstStateTimeAsync(CancellationToken cancellationToken)
    {
        var time = Extent.LastTime!.Value;
        if (await FirstStateOrderingAsync(cancellationToken) is not { } state || await ReadFirstEventAsync(state, cancellationToken) is not { } first)
            return time;
        // The state at a time includes all events up to that time. Timestamps may be slightly out of order, so take the maximum over this event and those just
        // before it.
        time = first.Hlc.Time;
        await foreach (var e in ReadEnvelopesAsync(Math.Max(Extent.FirstOrdering, first.Ordering - MaxReordering), first.Ordering, cancellationToken))
            time = e.Hlc.Time > time ? e.Hlc.Time : time;
        return time;
    }

    private HistoryException OutOfRange(string position) => new(
        $"{position} is outside the journal at {Path}, which reaches from #{Extent.FirstOrdering} ({Rfc3339TimeConverter.Text(Extent.FirstTime!.Value)}) "
        + $"to #{Extent.LastOrdering} ({Rfc3339TimeConverter.Text(Extent.LastTime!.Value)})");

    private async Task<HistoryException> StateDroppedErrorAsync(Moment moment, CancellationToken cancellationToken) => new(
        $"the state at #{moment.Ordering} can't be rebuilt: the journal at {Path} has dropped events before it. "
        + (await FirstStateOrderingAsync(cancellationToken) is { } first ? $"The earliest available state is at #{first}" : "No state is available")
        + "; fabric events shows the earlier events that are still retained");
}

/// <summary>A position in a journal, between the event at <paramref name="Ordering"/> and the next one.</summary>
/// <param name="Ordering">0 is before the first event.</param>
/// <param name="Time">The requested time, or the event's HLC time if an ordering was requested.</param>
/// <param name="Gap">Set if the journal could not be written at that time.</param>
public sealed record Moment(long Ordering, DateTimeOffset Time, HistoryGap? Gap);

/// <summary>A node's state at a moment.</summary>
/// <param name="StopReason">
/// Null if the state is complete. Otherwise it names an event that this version does not know, and the state is the one before that event.
/// </param>
public sealed record PastState(Moment Moment, NodeState State, string? StopReason);
