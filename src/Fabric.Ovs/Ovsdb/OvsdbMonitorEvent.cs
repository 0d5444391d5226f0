using System.Collections.Immutable;

namespace Fabric.Ovs.Ovsdb;

/// <summary>An event that a monitor delivers to its subscribers, in order.</summary>
public abstract record OvsdbMonitorEvent
{
    private OvsdbMonitorEvent()
    {
    }

    /// <summary>The first event of every subscription: the rows as they are now.</summary>
    public sealed record Initial(OvsdbSnapshot Snapshot) : OvsdbMonitorEvent;

    /// <summary>One commit; <paramref name="Snapshot"/> is the state after it.</summary>
    public sealed record Changed(ImmutableArray<OvsdbRowChange> Changes, OvsdbSnapshot Snapshot) : OvsdbMonitorEvent;

    /// <summary>From this event on the rows may be out of date, until <see cref="Resynchronised"/>.</summary>
    public sealed record ConnectionLost(string Reason) : OvsdbMonitorEvent;

    /// <summary>
    /// The rows are current again, and these are all differences since the connection was lost. With
    /// <paramref name="Complete"/> the server no longer knew what was missed and sent everything again; a row deleted
    /// and made again in between then shows as two different uuids.
    /// </summary>
    public sealed record Resynchronised(
        bool Complete,
        ImmutableArray<OvsdbRowChange> Changes,
        OvsdbSnapshot Snapshot) : OvsdbMonitorEvent;

    /// <summary>
    /// The subscriber was too slow and events after this one were dropped. Read <see cref="OvsdbMonitor.Snapshot"/>
    /// now; no later change is missed, but the snapshot may already include the next event.
    /// </summary>
    public sealed record Lagged : OvsdbMonitorEvent;
}
