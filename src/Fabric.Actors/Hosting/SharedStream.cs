using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Settings for an entity whose stream other agents also read and write.</summary>
/// <remarks>
/// Writers use optimistic concurrency. After a conflict, the loser replays the new events and retries the command. A rejection is final only once a refresh
/// has shown that it was based on the latest state.
/// </remarks>
public abstract class SharedStream
{
    /// <summary>
    /// How many events before a snapshot are kept, so that a reader that lags a little needs no snapshot. Older ones are pruned once the snapshot has been
    /// read back.
    /// </summary>
    public required int KeepEvents { get; init; }

    /// <summary>Called after a write conflict. Return false to fail the command, because this agent is no longer responsible for it.</summary>
    public required Func<bool> MayRetry { get; init; }

    public required IEventOrigins Origins { get; init; }

    /// <summary>Called on the event loop for each event that this agent has written.</summary>
    public required Action<PersistenceId, IEvent> OnWritten { get; init; }
}

/// <inheritdoc/>
public sealed class SharedStream<TState> : SharedStream
    where TState : class
{
    /// <summary>
    /// The highest format level (schema version) of events that may be written, given the entity's state after them. An event is written under the newest
    /// manifest up to that level. If an event has no such manifest, the command fails.
    /// </summary>
    public required Func<TState, int> EventLevel { get; init; }

    /// <summary>Called on the event loop after recovery and after each commit, with the new state and its sequence number.</summary>
    public required Action<PersistenceId, TState, long> OnStateChanged { get; init; }
}

/// <summary>Supplies the cause of an event whose request does not specify one.</summary>
public interface IEventOrigins
{
    /// <summary>Called for each event that is read or written, in the order of its stream.</summary>
    void OnEvent(EventEnvelope envelope);

    /// <summary>Called for each event of a commit, in order, before it is written.</summary>
    (Causation? Cause, ObjectRef? Object) OriginOf(IEvent e);
}
