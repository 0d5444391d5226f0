using System.Text.Json;
using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>A seat that this agent holds or has held: what its record says, and when that must be renewed.</summary>
internal sealed class HeldSlot(IClusterStore store, int number, long version, SlotRecord record, TimeSpan duration, TimeProvider time)
{
    private readonly HeldLease _lease = Lease(store, number, version, record.Instance, duration, time);
    private SlotRecord? _written;

    public int Number => number;

    public SlotRecord Record { get; set; } = record;

    /// <summary>How long until the next writing; zero: now.</summary>
    public TimeSpan Due => _written != Record || _lease.SinceConfirmed >= duration / 3 ? TimeSpan.Zero : duration / 3 - _lease.SinceConfirmed;

    /// <returns>False: somebody else has it. True if the store doesn't answer, too: then nobody else can take it either.</returns>
    public async Task<bool> WriteAsync(CancellationToken cancellationToken)
    {
        var record = Record;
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
