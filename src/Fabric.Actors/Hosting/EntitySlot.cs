using Akka.Actor;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>The part of an entity's state that outlives its actor. The host, the supervisor and the actor read and write it on the event loop.</summary>
internal sealed class EntitySlot(PersistenceId id, EntityKind kind, EntityHost host, RestartBudget restarts)
{
    public PersistenceId Id { get; } = id;

    /// <summary>The id, with those characters escaped that an actor's name may not hold.</summary>
    public string ActorName { get; } = Uri.EscapeDataString(id.Value).Replace("%2F", ":", StringComparison.Ordinal);

    public EntityKind Kind { get; } = kind;

    public EntityHost Host { get; } = host;

    public RestartBudget Restarts { get; } = restarts;

    /// <summary>The actor that accepts commands. Null while the entity is passivated, starting or stopping.</summary>
    public IActorRef? Actor { get; set; }

    /// <summary>Whether an actor exists, even one that takes no more commands.</summary>
    public bool IsAlive { get; set; }

    /// <summary>Commands that arrived while no actor was accepting them.</summary>
    public Queue<Envelope> Inbox { get; private set; } = new();

    /// <summary>Commands that the last actor received and did not handle.</summary>
    public List<Envelope> Unhandled { get; } = [];

    /// <summary>How many commands were sent and not handled yet.</summary>
    public int MailboxDepth { get; set; }

    /// <summary>The sequence number of the last event that the actor has applied.</summary>
    public long SequenceNr { get; set; }

    /// <summary>The sequence number of the latest snapshot that is confirmed as stored.</summary>
    public long SnapshotSequenceNr { get; set; }

    /// <summary>The previous actor's state, so that the next one replays only newer events. Null to recover from the stored snapshot.</summary>
    public CachedState? Cached { get; set; }

    public long LastActive { get; set; }

    /// <summary>Why the last actor stopped, which is also the reply to waiting callers. Null if it was idle.</summary>
    public AskResult.Unavailable? StopReason { get; set; }

    /// <summary>Whether the last actor could not read its stream. The next one could not either.</summary>
    public bool IsUnreadable { get; set; }

    /// <summary>The delay before a new actor is started to resume unfinished work. Null if only a command starts one.</summary>
    public TimeSpan? ResumesAfter { get; set; }

    /// <summary>The current period in which the entity runs without its journal; null if there is none.</summary>
    public RecordGap? Gap { get; set; }

    /// <summary>Requeues the previous actor's unhandled commands ahead of the newer ones.</summary>
    public void RequeueUnhandled()
    {
        Inbox = new Queue<Envelope>([.. Unhandled, .. Inbox]);
        Unhandled.Clear();
        MailboxDepth = Inbox.Count;
    }

    /// <summary>Marks the actor as stopping, so that new commands wait for the next one.</summary>
    public void MarkStopping(AskResult.Unavailable? stopReason, TimeSpan? resumesAfter)
    {
        Actor = null;
        StopReason = stopReason;
        ResumesAfter = resumesAfter;
    }
}

/// <summary>A period during which a record stream can't be written or read. Such a stream only logs what happened, so its entity keeps running.</summary>
internal sealed record RecordGap(DateTimeOffset From, string Reason);

/// <summary>An entity's state in memory, after the event <paramref name="SequenceNr"/>.</summary>
/// <param name="LastCorrelation">The request that led to the last event.</param>
internal sealed record CachedState(object State, long SequenceNr, CorrelationId LastCorrelation);

/// <summary>A kind of entity: the journal of its streams, and how an actor is made.</summary>
/// <param name="Shared">Null if this host is the only writer of its streams.</param>
internal sealed record EntityKind(IJournal Journal, bool IsRecord, SharedStream? Shared, Func<EntitySlot, ActorBase> CreateActor);
