using Akka.Event;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Receives the host's diagnostic events. It is called on the event loop, so it must not block or throw.</summary>
public interface IHostObserver
{
    /// <summary>An entity threw an exception. It restarts from its journal unless the restart limit is reached.</summary>
    void EntityFailed(PersistenceId id, Exception failure, bool restarts);

    /// <summary>A mailbox reached <see cref="HostOptions.MailboxWarningDepth"/>.</summary>
    void MailboxBacklogged(PersistenceId id, int depth);

    void AppendOutcomeUnknown(PersistenceId id, string reason);

    /// <summary>The stream's journal is damaged. The entity answers Unavailable.</summary>
    void JournalDamaged(PersistenceId id, JournalException damage)
    {
    }

    void SnapshotFailed(PersistenceId id, string reason);

    /// <summary>The stream contains an event of a newer version. The entity replies Unavailable until this agent is upgraded.</summary>
    void ManifestUnknown(PersistenceId id, string manifest, long sequenceNr);

    /// <summary>A stream's events can't be persisted. Its entity keeps running in memory, which leaves a gap in its history.</summary>
    void GapOpened(PersistenceId id, string reason);

    void GapClosed(PersistenceId id, DateTimeOffset from, DateTimeOffset to);

    /// <summary>A line of the actor system's own log.</summary>
    void Logged(LogEvent e)
    {
    }

    /// <summary>The wall clock has jumped by this much since the last append (negative: backwards). Record it as a ClockStepped event.</summary>
    void ClockStepped(TimeSpan offset);

    /// <summary>An event's timestamp is far ahead of the local clock. The event was applied, but did not advance the hybrid logical clock.</summary>
    void ClockAhead(PersistenceId id, TimeSpan offset);
}
