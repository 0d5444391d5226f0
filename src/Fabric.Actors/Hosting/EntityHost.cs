using System.Collections.Immutable;
using Akka.Actor;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Entities as persistent actors of an Akka.NET system that runs on one event loop.</summary>
/// <remarks>
/// Every member must be called on the loop that the host was made on. In production that is an <see cref="EventLoop"/>; on the simulation's loop the
/// same actors run in virtual time.
/// </remarks>
public sealed partial class EntityHost : IEntityHost, IDisposable
{
    /// <summary>How long the host waits before it retries a journal that can't be read or written. A new command may retry it sooner.</summary>
    internal static readonly TimeSpan JournalRetryInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, EntityKind> _kinds = new(StringComparer.Ordinal);
    // An entity's slot holds the bookkeeping that outlives its actor, such as queued commands and the restart budget.
    private readonly SortedDictionary<PersistenceId, EntitySlot> _slots = [];
    private readonly SynchronizationContext _loop;
    private readonly AskDeadlines _deadlines;
    private readonly ITimer _passivation;
    private readonly IActorRef _supervisor;
    private readonly EntityHost _primary;
    private long _commits;

    public EntityHost(HostOptions options, EventCatalog catalog, HlcClock clock, TimeProvider time, IHostObserver observer)
        : this(null, "entities", options, catalog, clock, time, observer)
    {
    }

    private EntityHost(
        EntityHost? primary, string name, HostOptions options, EventCatalog catalog, HlcClock clock, TimeProvider time, IHostObserver observer)
    {
        _primary = primary ?? this;
        Options = options;
        Catalog = catalog;
        Clock = clock;
        Time = time;
        Observer = observer;
        _loop = SynchronizationContext.Current
            ?? throw new InvalidOperationException("an entity host must be created on the event loop that it runs on");
        _deadlines = new AskDeadlines(time, _loop);
        _passivation = time.CreateTimer(
            static self => ((EntityHost)self!)._loop.Post(static host => ((EntityHost)host!).Passivate(), self),
            this, options.PassivateAfter / 2, options.PassivateAfter / 2);
        if (primary is null)
        {
            System = LoopActorSystem.Start("fabric", _loop, time, observer.Logged);
            System.RegisterExtension(new HostExtension());
        }
        else
            System = primary.System;
        _supervisor = GetSupervisor(name);
    }

    internal HostOptions Options { get; }

    internal EventCatalog Catalog { get; }

    internal HlcClock Clock { get; }

    internal TimeProvider Time { get; }

    internal IHostObserver Observer { get; }

    internal bool IsStopped { get; private set; }

    public ActorSystem System { get; }

    /// <summary>Runs the entities' calls to the kernel and Open vSwitch. Set once, before the first command.</summary>
    public IDriver? Driver { get; set; }

    /// <summary>How often entities have failed and recovered since the host was made.</summary>
    public int Restarts { get; private set; }

    /// <summary>The active and the failed entities, sorted by id, followed by those of the secondary hosts, which serve other journals.</summary>
    public ImmutableArray<EntityStatus> Entities() =>
    [
        .. _slots.Values.Select(s => new EntityStatus(
            s.Id, $"{_supervisor.Path.ToStringWithoutAddress()}/{s.ActorName}", s.Actor is not null, s.SequenceNr, s.MailboxDepth,
            s.Restarts.Restarts, s.Restarts.LastFailure, s.Restarts.IsExhausted || s.IsUnreadable ? s.StopReason?.Reason : null)),
        .. _secondaries.SelectMany(h => h.Entities()),
    ];

    /// <summary>Registers a kind of entity, and the journal of its streams.</summary>
    /// <param name="shared">Null if this host is the only writer of these streams.</param>
    public void Register<TState>(IEntity<TState> entity, IJournal journal, SharedStream<TState>? shared = null)
        where TState : class =>
        _kinds.Add(entity.Kind, new EntityKind(
            journal, entity is IRecordEntity<TState>, shared, slot => new EntityActor<TState>(slot, entity, shared)));

    /// <summary>Whether entities of the id's kind are registered here.</summary>
    public bool IsRegistered(PersistenceId id) => _kinds.ContainsKey(id.Kind);

    public Task<AskResult> AskAsync(PersistenceId to, ICommand command, AskContext context)
    {
        var completion = new TaskCompletionSource<AskResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        Ask(to, command, context, result => completion.TrySetResult(result));
        return completion.Task;
    }

    public void Tell(PersistenceId to, ICommand command, CorrelationId correlation, Causation? causation = null) =>
        Deliver(to, new Request(command, correlation, causation), ActorRefs.Nobody);

    public void Activate(PersistenceId id) => Deliver(id, Request.Activation, ActorRefs.Nobody);

    /// <summary>Lets a passivated entity recover from this state instead of its stored snapshot. Call it right before a command.</summary>
    /// <param name="hlc">The hybrid logical clock timestamp of the state's last event.</param>
    internal void SeedState(PersistenceId id, object state, long sequenceNr, Hlc hlc)
    {
        if (sequenceNr == 0 || _slots.ContainsKey(id))
            return;
        ObserveTimestamp(id, hlc);
        var slot = GetOrCreateSlot(id);
        slot.Cached = new CachedState(state, sequenceNr, CorrelationId.None);
        // The stored snapshot's number is unknown. Assume the last multiple of SnapshotEvery, so that the writer that passes the next one saves a snapshot.
        slot.SnapshotSequenceNr = sequenceNr - sequenceNr % Options.SnapshotEvery;
    }

    /// <param name="command">Null to recover the entity without a command.</param>
    internal AskSenderRef Ask(PersistenceId to, ICommand? command, AskContext context, Action<AskResult> onResult)
    {
        var askSender = new AskSenderRef(((ExtendedActorSystem)System).Provider, onResult);
        _deadlines.Add(askSender, context.Deadline, to.Value);
        Deliver(to, new Request(command, context.Correlation, context.Causation, context.ObjectRef) { RefreshFirst = context.RefreshFirst }, askSender);
        return askSender;
    }

    private void Deliver(PersistenceId to, Request request, IActorRef sender)
    {
        // A host that has ended delivers nothing: the last messages of its stopping entities would start new ones.
        if (IsStopped)
        {
            sender.Tell(new AskResult.Unavailable("the actors have been stopped"));
            return;
        }
        var slot = GetOrCreateSlot(to);
        if (slot.Restarts.IsExhausted)
        {
            sender.Tell(new AskResult.Unavailable($"{to} is stopped: {slot.Restarts.LastFailure!.Reason}"));
            return;
        }
        if (++slot.MailboxDepth == Options.MailboxWarningDepth)
            Observer.MailboxBacklogged(to, slot.MailboxDepth);
        if (slot.Actor is { } actor)
            actor.Tell(request, sender);
        else
        {
            slot.Inbox.Enqueue(new Envelope(request, sender));
            _supervisor.Tell(slot);
        }
    }

    private EntitySlot GetOrCreateSlot(PersistenceId id)
    {
        if (_slots.TryGetValue(id, out var slot))
            return slot;
        if (!_kinds.TryGetValue(id.Kind, out var kind))
            throw new ArgumentException($"no entity of kind '{id.Kind}' is registered", nameof(id));
        return _slots[id] = new EntitySlot(id, kind, this, new RestartBudget(Time, Options.RestartLimit, Options.RestartWindow));
    }

    /// <summary>Removes the slot of a stopped entity that has no pending work or failure to retain.</summary>
    internal void RemoveSlot(EntitySlot slot) => _slots.Remove(slot.Id);

    /// <summary>Counts a failure that comes from a bug, or from a journal whose events contradict each other.</summary>
    internal void RecordFailure(EntitySlot slot, Exception failure)
    {
        slot.Restarts.RecordFailure(failure);
        slot.Cached = null;
        slot.StopReason = new AskResult.Unavailable($"{slot.Id} failed: {failure.Message}");
        slot.ResumesAfter = slot.Restarts.IsExhausted ? null : TimeSpan.Zero;
        if (!slot.Restarts.IsExhausted)
            _primary.Restarts++;
        Observer.EntityFailed(slot.Id, failure, restarts: !slot.Restarts.IsExhausted);
    }

    /// <summary>Begins a gap: a period in which the entity runs in memory only, because its journal is unavailable.</summary>
    internal void OpenGap(EntitySlot slot, DateTimeOffset from, string reason)
    {
        if (slot.Gap is not null)
            return;
        slot.Gap = new RecordGap(from, reason);
        Observer.GapOpened(slot.Id, reason);
    }

    /// <summary>
    /// Reads from an entity's journal. For a record stream (a log of facts that no effect waits for) it retries transient failures, so that queued commands
    /// are not lost.
    /// </summary>
    /// <exception cref="JournalException">The journal can't be read.</exception>
    internal async Task<T> ReadAsync<T>(EntitySlot slot, Func<Task<T>> read)
    {
        while (true)
        {
            try
            {
                return await read();
            }
            catch (JournalException e)
            {
                ReportDamage(slot.Id, e);
                if (!e.IsTransient || !slot.Kind.IsRecord || IsStopped)
                    throw;
                OpenGap(slot, Time.GetUtcNow(), e.Message);
                await Task.Delay(JournalRetryInterval, Time);
            }
        }
    }

    // The caller gets the failure too, but damage concerns the whole file and not only this entity.
    internal void ReportDamage(PersistenceId id, JournalException failure)
    {
        if (failure.IsDamage)
            Observer.JournalDamaged(id, failure);
    }

    // All hosts share one counter, because they may use the same writer name.
    internal CommitId NextCommitId() => new(Options.Writer, Options.Incarnation, ++_primary._commits);

    internal void ObserveTimestamp(PersistenceId id, Hlc hlc)
    {
        if (Clock.Observe(hlc) is { } ahead)
            Observer.ClockAhead(id, ahead);
    }

    private void Passivate()
    {
        foreach (var slot in _slots.Values)
        {
            if (slot is { MailboxDepth: 0, Actor: { } actor } && Time.GetElapsedTime(slot.LastActive) >= Options.PassivateAfter)
                actor.Tell(Actors.Passivate.Instance, ActorRefs.NoSender);
        }
    }
}
