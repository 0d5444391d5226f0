using System.Collections.Immutable;
using System.Text.Json;
using Akka.Actor;
using Akka.Persistence;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>The actor of one entity: it validates a command, persists and applies its events, replies, and runs their effects.</summary>
/// <param name="slot">The entity's bookkeeping, which outlives this actor.</param>
/// <param name="shared">Set if other agents write to the same stream; otherwise null.</param>
/// <remarks>
/// Akka.Persistence holds back further commands until the events of the current one are in the journal. It stops an actor that can't write or read
/// its stream; <see cref="EntitySupervisor"/> then starts the next one, which recovers from the journal.
/// </remarks>
internal sealed partial class EntityActor<TState>(EntitySlot slot, IEntity<TState> entity, SharedStream<TState>? shared)
    : UntypedPersistentActor, IWithTimers
    where TState : class
{
    private readonly EntityHost _host = slot.Host;
    private TState _state = entity.Initial;
    private long _snapshotSequenceNr;
    private CorrelationId _lastCorrelation = CorrelationId.None;

    // The current command, until it is answered.
    private Envelope? _current;

    public override string PersistenceId => slot.Id.Value;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case SnapshotOffer { Snapshot: Snapshot snapshot }:
                if (!entity.CanRead(snapshot.Manifest))
                {
                    throw new UnreadableStreamException($"its snapshot is {snapshot.Manifest}, this version reads {entity.StateManifest}")
                    {
                        NeedsNewerVersion = true,
                    };
                }
                _state = JsonSerializer.Deserialize(snapshot.Payload.Span, entity.StateJson) ?? throw new JsonException("the snapshot is null");
                _snapshotSequenceNr = slot.SnapshotSequenceNr = snapshot.SequenceNr;
                break;
            case SnapshotOffer { Snapshot: CachedState cached }:
                (_state, _snapshotSequenceNr, _lastCorrelation) = ((TState)cached.State, slot.SnapshotSequenceNr, cached.LastCorrelation);
                break;
            case EventEnvelope e:
                _state = entity.Evolve(_state, e.Event!);
                _lastCorrelation = e.Correlation;
                break;
            case RecoveryCompleted:
                slot.SequenceNr = LastSequenceNr;
                slot.IsUnreadable = false;
                slot.StopReason = null;
                slot.Cached = null;
                shared?.OnStateChanged(slot.Id, _state, slot.SequenceNr);
                // Unfinished work still belongs to the last request, and the stream's last event is its cause.
                RunEffects(entity.Resume(_state), _lastCorrelation, slot.SequenceNr > 0 ? new Causation(slot.Id, slot.SequenceNr) : null, 0);
                if (slot.Gap is not null)
                    Self.Tell(CloseGap.Instance);
                break;
        }
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Request request:
                slot.MailboxDepth--;
                Handle(request);
                break;
            case TimerFired timer:
                Handle(timer.Request);
                break;
            case Passivate when slot is { MailboxDepth: 0, Gap: null } && !HasWaiters && Timers.ActiveTimers.Count == 0:
                // Compaction drops only events that a snapshot covers, and most streams are too short to get one by SnapshotEvery.
                if (shared is null)
                    TakeSnapshot(minEvents: 1);
                slot.MarkStopping(stopReason: null, resumesAfter: null);
                Context.Stop(Self);
                break;
            case CloseGap:
                TryToCloseGap();
                break;
            case SaveSnapshotFailure when shared is not null:
                // The cluster store has less space than a node's disk and needs snapshots for pruning, so retry with the next commit.
                _snapshotSequenceNr = slot.SnapshotSequenceNr;
                break;
        }
    }

    private void Handle(Request request)
    {
        slot.LastActive = _host.Time.GetTimestamp();
        // On a shared stream, drop a command whose ask has timed out or was cancelled: the caller may have made a different decision since.
        if (shared is not null && Sender is AskSenderRef { IsDone: true })
            return;
        if (request.RefreshFirst)
        {
            RefreshAndRequeue(request);
            return;
        }
        if (request.Command is not { } command)
        {
            Sender.Tell(new AskResult.Replied(null));
            return;
        }
        if (!entity.StaysInMemory && slot.MailboxDepth == 0)
            Self.Tell(Passivate.Instance);
        _current = new Envelope(request, Sender);
        if (command is CommandBatch batch)
        {
            var (events, results) = batch.Decide(entity, _state, _host.Catalog, _host.Time.GetUtcNow());
            Commit(request, [.. events.Select(e => e.Event)], () => Reply(new AskResult.Replied(results)), index => events[index].Object);
            return;
        }
        switch (entity.Decide(_state, command, _host.Time.GetUtcNow()))
        {
            // The state may lack other agents' events. Replay them and decide again; a rejection is final only if there were none.
            case Decision.Rejected when shared is not null && request.RejectedAt != slot.SequenceNr:
                RetryCommand(request with { RejectedAt = slot.SequenceNr });
                StopAndCacheState(stopReason: null);
                break;
            case Decision.Rejected rejected:
                Reply(new AskResult.Rejected(rejected.Reason));
                break;
            case Decision.Accepted accepted:
                Commit(request, accepted.Events, () => Reply(new AskResult.Replied(accepted.Reply)));
                break;
            case Decision.Waiting waiting:
                Commit(request, waiting.Events, () => AddWaiter(waiting.Topic));
                break;
        }
    }

    /// <param name="objectOf">The object behind the event at an index; null if all have that of the request.</param>
    private void Commit(Request request, ImmutableArray<IEvent> events, Action reply, Func<int, ObjectRef?>? objectOf = null)
    {
        if (events.IsEmpty)
        {
            reply();
            return;
        }
        var level = _host.Options.MaxFormatLevel();
        if (shared is not null && !CheckFormatLevel(events, out level))
            return;
        var commit = events.Select((e, i) => new NewEvent(slot, e, objectOf is null ? request : request with { ObjectRef = objectOf(i) }, level)).ToArray();
        // During a gap the journal is unwritable, and the events are applied in memory only (see TryToCloseGap).
        if (slot.Gap is not null)
            ApplyCommit(commit, reply);
        else
        {
            PersistAll(commit, e =>
            {
                // The events are one commit, so only the last event's handler acts, for all of them.
                if (!ReferenceEquals(e, commit[^1]))
                    return;
                ApplyCommit(commit, reply);
                // An event without a sequence number could not be written, which has opened a gap.
                if (e.SequenceNr == 0)
                    CloseGapLater();
            });
        }
    }

    private void ApplyCommit(NewEvent[] commit, Action reply)
    {
        foreach (var e in commit)
        {
            _state = entity.Evolve(_state, e.Event);
            shared?.OnWritten(slot.Id, e.Event);
        }
        slot.SequenceNr = Math.Max(slot.SequenceNr, commit[^1].SequenceNr);
        _lastCorrelation = commit[^1].Request.Correlation;
        shared?.OnStateChanged(slot.Id, _state, slot.SequenceNr);
        // This comes before the effects: a waiting caller must be registered first, because an effect may already answer its topic.
        reply();
        foreach (var e in commit)
        {
            var causation = new Causation(slot.Id, e.SequenceNr > 0 ? e.SequenceNr : slot.SequenceNr);
            RunEffects(entity.React(_state, e.Event), e.Request.Correlation, causation, e.Ordering);
        }
        TakeSnapshot(_host.Options.SnapshotEvery);
    }

    private void TakeSnapshot(int minEvents)
    {
        if (slot.SequenceNr - _snapshotSequenceNr < minEvents)
            return;
        // Set even if saving fails, so that the next attempt comes after another interval and not with every event.
        _snapshotSequenceNr = slot.SequenceNr;
        SaveSnapshot(new NewSnapshot(slot, new Snapshot(slot.Id, slot.SequenceNr, entity.ManifestOf(_state), _host.Clock.Last,
            JsonSerializer.SerializeToUtf8Bytes(_state, entity.StateJson))));
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        if (cause is not WriteConflictException)
        {
            slot.MarkStopping(WriteFailure(cause), shared is null ? EntityHost.JournalRetryInterval : null);
            return;
        }
        if (shared?.MayRetry() is false)
            Reply(new AskResult.Unavailable($"{slot.Id}: this node is no longer the leader"));
        else
            RetryCommand((Request)_current!.Value.Message);
        StopAndCacheState(new AskResult.Unavailable(cause.Message));
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        if (reason is PrunedStreamException)
        {
            slot.Cached = null;
            slot.MarkStopping(null, TimeSpan.Zero);
        }
        else if (reason is JournalException or UnreadableStreamException)
        {
            slot.IsUnreadable = true;
            slot.MarkStopping(ReadFailure(reason),
                reason is JournalException { IsTransient: true } && shared is null ? EntityHost.JournalRetryInterval : null);
        }
        else
        {
            _host.RecordFailure(slot, reason);
            slot.Actor = null;
        }
    }

    // Akka's PreRestart calls this too, before a restart.
    protected override void PostStop()
    {
        var stopReason = slot.StopReason ?? new AskResult.Unavailable($"{slot.Id} was stopped");
        Reply(stopReason);
        foreach (var topic in _waiters.Keys.ToArray())
            Reply(topic, stopReason);
    }

    // An entity that only records past facts keeps running in memory while the journal is unwritable (a gap). Persisting its current state closes the gap.
    private void TryToCloseGap()
    {
        var gap = slot.Gap!;
        var now = _host.Time.GetUtcNow();
        var gapEvent = new NewEvent(
            slot, ((IRecordEntity<TState>)entity).CreateGapEvent(_state, gap.From, now, gap.Reason), Request.Activation, _host.Options.MaxFormatLevel());
        Persist(gapEvent, _ =>
        {
            if (gapEvent.SequenceNr == 0)
            {
                CloseGapLater();
                return;
            }
            slot.Gap = null;
            ApplyCommit([gapEvent], static () => { });
            _host.Observer.GapClosed(slot.Id, gap.From, now);
        });
    }

    private void CloseGapLater() => Timers.StartSingleTimer(CloseGap.Instance, CloseGap.Instance, EntityHost.JournalRetryInterval);

    private sealed class CloseGap
    {
        public static CloseGap Instance { get; } = new();
    }
}

/// <summary>Tells an entity's actor to stop if it is idle.</summary>
internal sealed class Passivate
{
    public static Passivate Instance { get; } = new();
}

/// <summary>A command as an entity's actor gets it; its sender gets an <see cref="AskResult"/>.</summary>
/// <param name="Command">Null to activate the entity without a command.</param>
internal sealed record Request(ICommand? Command, CorrelationId Correlation, Causation? Causation = null, ObjectRef? ObjectRef = null)
{
    public static Request Activation { get; } = new(null, CorrelationId.None);

    /// <inheritdoc cref="AskContext.RefreshFirst"/>
    public bool RefreshFirst { get; init; }

    /// <summary>How often the command was retried because another agent wrote, or may have written, to the stream.</summary>
    public int Attempts { get; init; }

    /// <summary>The stream's sequence number when the entity last rejected the command; null if it has not.</summary>
    public long? RejectedAt { get; init; }
}
