using Fabric.Messages;
using Fabric.Ovs.Unixctl;

namespace Fabric.FlowRecords.Agent;

/// <summary>Finds the connections of the userspace datapath that have the addresses and ports of an earlier one. One thread at a time.</summary>
/// <remarks>Entries have no id. A reuse shows in that a closed entry opens again or expires later, and several between two dumps look like one.</remarks>
internal sealed class PortReuse(TimeProvider time)
{
    /// <summary>A tenth of the source ports that Linux uses for one destination. A client that takes more is likely to use some twice.</summary>
    internal const int MaxDistinctPorts = 1400;

    /// <summary>The timeout with which Open vSwitch closes an entry.</summary>
    internal const int ClosedSeconds = 30;

    private readonly Dictionary<ConnectionKey, (int Closed, int Reused, int Indistinct)> _flows = [];
    private Dictionary<long, long> _closedTimeouts = [], _previousTimeouts = [];
    private long _endedAt = time.GetTimestamp();
    private double _pauseSeconds;

    public void BeginDump()
    {
        _pauseSeconds = time.GetElapsedTime(_endedAt).TotalSeconds;
        _closedTimeouts = [];
        _flows.Clear();
    }

    /// <param name="isNew">Whether the previous dump lacked the entry.</param>
    /// <returns>Whether the entry belongs to another connection than in the previous dump.</returns>
    public bool Observe(long id, in ConnectionKey key, in TrackedEntry entry, bool isNew)
    {
        var isClosed = entry.Connection.Protocol == PortRange.Tcp && !entry.Connection.IsOpen;
        // A half-closed connection may still send, which extends its timeout too.
        if (isClosed && entry.State == "TIME_WAIT")
            _closedTimeouts[id] = entry.TimeoutSeconds;
        var wasClosed = _previousTimeouts.TryGetValue(id, out var timeout);
        // Timeouts are rounded to seconds.
        var isReused = wasClosed && (!isClosed || entry.TimeoutSeconds > timeout + 1 - _pauseSeconds);
        // The datagrams of an earlier and a later socket can never be told apart.
        var isIndistinct = isNew || isReused || key.Protocol == PortRange.Udp;
        // A port that rests for longer than the pause between two dumps hides no connection.
        var hadJustClosed = wasClosed && timeout + 1 > ClosedSeconds - _pauseSeconds;
        var flow = _flows.GetValueOrDefault(key);
        _flows[key] = (flow.Closed + (hadJustClosed ? 1 : 0), flow.Reused + (hadJustClosed && isReused ? 1 : 0), flow.Indistinct + (isIndistinct ? 1 : 0));
        return isReused;
    }

    /// <returns>Whether a client has reused its ports so fast that connections were probably missed.</returns>
    public bool EndDump()
    {
        (_previousTimeouts, _endedAt) = (_closedTimeouts, time.GetTimestamp());
        return _flows.Values.Any(flow => flow.Indistinct > MaxDistinctPorts || flow.Reused * 10 > flow.Closed);
    }
}
