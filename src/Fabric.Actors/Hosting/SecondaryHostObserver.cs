using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>
/// Observes the host of another journal's entity actors. It passes the primary host's observer only the problems that command replies do not report.
/// </summary>
/// <remarks>A problem with another journal does not affect the node's own, and this agent does not check other nodes' clocks.</remarks>
internal sealed class SecondaryHostObserver(IHostObserver primary) : IHostObserver
{
    public void EntityFailed(PersistenceId id, Exception failure, bool restarts) => primary.EntityFailed(id, failure, restarts);

    public void MailboxBacklogged(PersistenceId id, int depth) => primary.MailboxBacklogged(id, depth);

    public void AppendOutcomeUnknown(PersistenceId id, string reason)
    {
    }

    public void SnapshotFailed(PersistenceId id, string reason) => primary.SnapshotFailed(id, reason);

    public void ManifestUnknown(PersistenceId id, string manifest, long sequenceNr)
    {
    }

    public void GapOpened(PersistenceId id, string reason)
    {
    }

    public void GapClosed(PersistenceId id, DateTimeOffset from, DateTimeOffset to)
    {
    }

    public void ClockStepped(TimeSpan offset) => primary.ClockStepped(offset);

    public void ClockAhead(PersistenceId id, TimeSpan offset)
    {
    }
}
