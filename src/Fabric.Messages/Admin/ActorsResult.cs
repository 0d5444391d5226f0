using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary><c>/v1/actors</c>: the entity actors, sorted by path. Passivated entities are not listed.</summary>
public sealed record ActorsResult(DateTimeOffset At, NodeName Node, ImmutableArray<ActorEntry> Actors);

/// <summary>One entity's actor.</summary>
/// <param name="Path">The Akka actor path.</param>
/// <param name="State">alive, starting or stopped. An actor that failed too often stays stopped until the agent's next start.</param>
/// <param name="SequenceNr">The sequence number of the last event that the actor has applied.</param>
/// <param name="MailboxDepth">The number of queued commands.</param>
/// <param name="Restarts">The number of restarts since the actor was created.</param>
/// <param name="LastFailure">Null if the actor has not failed since it was created.</param>
/// <param name="StoppedBecause">Null unless it is stopped.</param>
public sealed record ActorEntry(string Path, string State, PersistenceId PersistenceId, long SequenceNr, int MailboxDepth, int Restarts,
    ActorFailure? LastFailure, string? StoppedBecause);

/// <summary>The last exception that an actor threw.</summary>
public sealed record ActorFailure(DateTimeOffset At, string Reason);
