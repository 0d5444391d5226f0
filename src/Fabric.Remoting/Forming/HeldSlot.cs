using System.Text.Json;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>A member slot that this agent holds or has held: its record, and when the lease must be renewed.</summary>
internal sealed class HeldSlot(IClusterStore store, int number, long version, SlotRecord record, TimeSpan duration, TimeProvider time)
{
    /// <summary>Three minutes by default, as long as the lease of a node whose agent is reachable.</summary>
    private const int LongLeaseFactor = 12;

    private readonly HeldLease _lease = Lease(store, number, version, record.Instance, duration, time);
    private SlotRecord? _written;

    public int Number => number;

    public SlotRecord Record { get; set; } = record;

    /// <summary>The time until the next write; zero if it is due now.</summary>
    public TimeSpan Due =>
        _written == Record && _lease.SinceConfirmed is var since && since < _lease.Duration / 3 ? _lease.Duration / 3 - since : TimeSpan.Zero;

    /// <returns>False if another agent has the slot. An unreachable store gives true, because no other agent can take the slot then.</returns>
    public async Task<bool> WriteAsync(CancellationToken cancellationToken)
    {
        var record = Record;
        _lease.Duration = record.IsRenewedRarely ? duration * LongLeaseFactor : duration;
        var outcome = await _lease.PutAsync(JsonSerializer.SerializeToUtf8Bytes(record, RemotingJson.Default.SlotRecord), cancellationToken);
        if (outcome is HoldOutcome.Held)
            _written = record;
        return outcome is not HoldOutcome.Taken;
    }

    private static HeldLease Lease(IClusterStore store, int number, long version, string instance, TimeSpan duration, TimeProvider time)
    {
        var lease = new HeldLease(store, SlotRecord.LeaseName(number), duration, time,
            l => RemotingJson.TryDecode(l.Value, RemotingJson.Default.SlotRecord)?.Instance == instance);
        lease.Expect(version);
        return lease;
    }
}
