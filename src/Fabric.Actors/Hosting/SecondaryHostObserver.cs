using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Observes a host beside the first one, and passes on what the answers to commands do not tell.</summary>
/// <remarks>Trouble with another journal is none with the node's own, and other machines' clocks are not this agent's to judge.</remarks>
internal sealed class SecondaryHostObserver(IHostObserver agent) : IHostObserver
{
    public void EntityFailed(PersistenceId id, Exception failure, bool restarts) => agent.EntityFailed(id, failure, restarts);

    public void MailboxDeep(PersistenceId id, int depth) => agent.MailboxDeep(id, depth);

    public void AppendUnknown(PersistenceId id, string reason)
    {
    }

    public void SnapshotFailed(PersistenceId id, string reason) => agent.SnapshotFailed(id, reason);

    public void ManifestUnknown(PersistenceId id, string manifest, long sequenceNr)
    {
    }

    public void GapOpened(PersistenceId id, string reason)
    {
    }

    public void GapClosed(PersistenceId id, DateTimeOffset from, DateTimeOffset to)
    {
    }

    public void ClockStepped(TimeSpan by) => agent.ClockStepped(by);

    public void ClockAhead(PersistenceId id, TimeSpan by)
    {
    }
}
