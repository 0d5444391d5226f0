using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>An entity's actor as an operator sees it.</summary>
/// <param name="Path">The actor path.</param>
/// <param name="IsAlive">False while the actor is starting, and after it has stopped permanently.</param>
/// <param name="SequenceNr">The sequence number of the last event applied.</param>
/// <param name="MailboxDepth">Commands sent to it and not handled yet.</param>
/// <param name="Restarts">The number of restarts since the entity was activated.</param>
/// <param name="LastFailure">Null if the actor has not failed since the entity was activated.</param>
/// <param name="StopReason">Why the entity takes no commands at present; null if it takes them.</param>
public sealed record EntityStatus(PersistenceId Id, string Path, bool IsAlive, long SequenceNr, int MailboxDepth, int Restarts,
    EntityFailure? LastFailure, string? StopReason);

/// <summary>An exception that an entity threw.</summary>
public sealed record EntityFailure(DateTimeOffset At, string Reason);
