using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>Keeps <see cref="NodeState"/> current by applying the journal's events, and notifies subscribers.</summary>
/// <remarks>Lives on the event loop. The state is immutable, so a reader may keep it as long as it likes.</remarks>
public sealed class NodeProjection(INodeJournal journal, EventCatalog catalog, HlcClock clock, params IEnumerable<CauseRule> causes)
{
    /// <summary>A snapshot of the state is stored after this many events, so that recovery reads at most that many.</summary>
    public const int EventsPerSnapshot = 10_000;

    private readonly SortedDictionary<long, List<TaskCompletionSource>> _waiting = [];

    /// <summary>For each slice that runs ahead of the journal, the value that the journal's events give.</summary>
    private readonly List<IStateSlice> _journalledSlices = [];

    private long _snapshotOrdering;
    private long _lastSnapshotAttempt;
    private int _deferrals;
    private bool _hasDeferredChange;

    public NodeState State { get; private set; } = NodeState.Initial;

    /// <summary>The events that caused the state's flows.</summary>
    public FlowOrigins Origins { get; } = new(causes);

    public INodeJournal Journal { get; } = journal;

    /// <summary>The clock for new events. It is advanced past every timestamp in the journal.</summary>
    public HlcClock Clock { get; } = clock;

    public RepeatLimiter RepeatLimiter { get; } = new(clock.Time);

    /// <summary>The journal position of the last stored snapshot. Compaction must not go beyond it.</summary>
    public long SnapshotOrdering => _snapshotOrdering;

    /// <summary>Raised on the loop after every batch.</summary>
    public event Action? Changed;

    /// <summary>Called on the loop after a snapshot of the state was stored.</summary>
    public Func<CancellationToken, Task>? SnapshotSaved { get; set; }

    /// <summary>Why the projection stopped, if it met an event that this version does not know; else null.</summary>
    public string? StopReason { get; private set; }

    /// <summary>The time of the last event that the journal held when the agent started; null if there was none.</summary>
    public DateTimeOffset? PreviousRunEnd { get; private set; }

    /// <summary>Reads the snapshot and everything after it.</summary>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task LoadAsync(CancellationToken cancellationToken)
    {
        if (NodeStateSnapshot.Read(await Journal.ReadSnapshotAsync(NodeStateSnapshot.Id, cancellationToken)) is { } stored)
        {
            State = stored;
            _snapshotOrdering = State.Ordering;
            Clock.Resume(State.Hlc);
        }
        await foreach (var envelope in Journal.ReadAllAsync(State.Ordering + 1, cancellationToken))
        {
            if (!Apply(envelope))
                break;
        }
        PreviousRunEnd = State.Ordering > 0 ? State.Hlc.Time : null;
    }

    /// <summary>Follows the journal until it is closed. Call <see cref="LoadAsync"/> first; nothing between is missed.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var feed = Journal.Follow(cancellationToken);
        await CatchUpAsync(cancellationToken);
        while (await feed.WaitToReadAsync(cancellationToken))
        {
            while (feed.TryRead(out var batch))
            {
                foreach (var envelope in batch)
                {
                    if (envelope.Ordering > State.Ordering)
                        Apply(envelope);
                }
            }
            Publish();
            if (State.Ordering - Math.Max(_snapshotOrdering, _lastSnapshotAttempt) >= EventsPerSnapshot)
                await TrySaveSnapshotAsync(cancellationToken);
        }
    }

    /// <summary>Saves a snapshot, ignoring transient failures such as a nearly full disk. The next start then replays more events.</summary>
    private async Task TrySaveSnapshotAsync(CancellationToken cancellationToken)
    {
        _lastSnapshotAttempt = State.Ordering;
        try
        {
            await SaveSnapshotAsync(cancellationToken);
        }
        catch (JournalException e) when (e.IsTransient)
        {
            // Retried after another snapshot interval.
        }
    }

    /// <summary>Defers <see cref="Changed"/> until the result is disposed, to batch related events. <see cref="State"/> is still updated.</summary>
    public IDisposable DeferChanged()
    {
        _deferrals++;
        return new Deferral(this);
    }

    /// <summary>Sets a feature's part of the state that is not derived from this journal.</summary>
    public void SetSlice(IStateSlice slice)
    {
        var state = State.With(slice);
        if (ReferenceEquals(state, State))
            return;
        State = state;
        RaiseChanged();
    }

    /// <summary>Sets a slice to a value that the journal lacks. Its events change only the snapshots, until <see cref="FollowJournal"/>.</summary>
    internal void RunAhead<TSlice>(TSlice slice)
        where TSlice : IStateSlice
    {
        if (!_journalledSlices.OfType<TSlice>().Any())
            _journalledSlices.Add(State.Slice<TSlice>());
        SetSlice(slice);
    }

    /// <summary>Ends <see cref="RunAhead"/>.</summary>
    internal void FollowJournal<TSlice>()
        where TSlice : IStateSlice
    {
        var journalled = _journalledSlices.OfType<TSlice>().Single();
        _journalledSlices.RemoveAll(slice => slice is TSlice);
        SetSlice(journalled);
    }

    /// <summary>Completes, on the loop, once the state includes the event at <paramref name="ordering"/>.</summary>
    public async Task WhenAppliedAsync(long ordering, CancellationToken cancellationToken)
    {
        if (State.Ordering >= ordering)
            return;
        if (!_waiting.TryGetValue(ordering, out var waiters))
            _waiting[ordering] = waiters = [];
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        waiters.Add(waiter);
        await waiter.OrCancelledAsync(cancellationToken);
    }

    public async Task SaveSnapshotAsync(CancellationToken cancellationToken)
    {
        var state = _journalledSlices.Aggregate(State, (journalled, slice) => journalled.With(slice));
        // The initial state needs no snapshot.
        if (state.Ordering == 0)
            return;
        await Journal.SaveSnapshotAsync(NodeStateSnapshot.Of(state), cancellationToken);
        _snapshotOrdering = state.Ordering;
        if (SnapshotSaved is { } onSaved)
            await onSaved(cancellationToken);
    }

    private async Task CatchUpAsync(CancellationToken cancellationToken)
    {
        await foreach (var envelope in Journal.ReadAllAsync(State.Ordering + 1, cancellationToken))
            Apply(envelope);
        Publish();
    }

    private bool Apply(EventEnvelope envelope)
    {
        if (StopReason is not null)
            return false;
        if (envelope.Event is not { } e && !catalog.TryDecode(envelope.Manifest, envelope.Payload.Span, out e))
        {
            StopReason = $"event {envelope.Ordering} of the journal is {envelope.Manifest}, which this version does not know";
            return false;
        }
        var before = State;
        State = before.Apply(envelope, e);
        for (var index = 0; index < _journalledSlices.Count; index++)
        {
            _journalledSlices[index] = _journalledSlices[index].Apply(e);
            State = State.With(before.Slice(_journalledSlices[index].GetType()));
        }
        Origins.Apply(before, State, envelope, e);
        Clock.Resume(envelope.Hlc);
        return true;
    }

    private void Publish()
    {
        while (_waiting.Count > 0 && _waiting.First() is var (ordering, waiters) && ordering <= State.Ordering)
        {
            _waiting.Remove(ordering);
            waiters.ForEach(w => w.TrySetResult());
        }
        RaiseChanged();
    }

    private void RaiseChanged()
    {
        _hasDeferredChange = _deferrals > 0;
        if (!_hasDeferredChange)
            Changed?.Invoke();
    }

    private sealed class Deferral(NodeProjection projection) : IDisposable
    {
        public void Dispose()
        {
            projection._deferrals--;
            if (projection._hasDeferredChange)
                projection.RaiseChanged();
        }
    }
}
