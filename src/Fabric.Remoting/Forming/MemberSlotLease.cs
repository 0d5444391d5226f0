using System.Text.Json;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Remoting;

/// <summary>This agent's current or former member slot (its lease for Akka cluster membership): the record, and when to renew it.</summary>
internal sealed class MemberSlotLease(IClusterStore store, int number, long version, SlotRecord record, TimeSpan duration, TimeProvider time)
{
    /// <summary>Multiplies the duration of a rarely renewed lease: three minutes by default, like the lease of a node with a reachable agent.</summary>
    private const int LongLeaseFactor = 12;

    private readonly HeldLease _lease = CreateLease(store, number, version, record.Instance, duration, time);
    private readonly Backoff _backoff = new(duration / 3);
    private (long At, TimeSpan Delay) _retry;
    private SlotRecord? _written;

    public int Number => number;

    public SlotRecord Record { get; set; } = record;

    /// <summary>Why the last write failed, or null.</summary>
    public string? Fault { get; private set; }

    public bool IsWritten => _written == Record;

    /// <summary>The time until the next write; zero if it is due now.</summary>
    public TimeSpan NextWriteDelay
    {
        get
        {
            if (Fault is not null)
                return Remaining(_retry.Delay, time.GetElapsedTime(_retry.At));
            return IsWritten ? Remaining(_lease.Duration / 3, _lease.SinceConfirmed) : TimeSpan.Zero;
        }
    }

    /// <returns>False if another agent has the slot. An unreachable store gives true, because no other agent can take the slot then.</returns>
    public async Task<bool> WriteAsync(CancellationToken cancellationToken)
    {
        var record = Record;
        _lease.Duration = record.HasLongLease ? duration * LongLeaseFactor : duration;
        var value = JsonSerializer.SerializeToUtf8Bytes(record, RemotingJson.Default.SlotRecord);
        var outcome = await _lease.PutAsync(value, cancellationToken);
        if (outcome is LeaseAcquireResult.LeaseLost taken && MayReclaim(taken.Current))
        {
            _lease.SetExpectedVersion(taken.Current?.Version ?? 0);
            outcome = await _lease.PutAsync(value, cancellationToken);
        }
        if (outcome is LeaseAcquireResult.Held)
            _written = record;
        Fault = outcome is LeaseAcquireResult.Unknown unknown ? $"the member slot can't be written to the cluster store: {unknown.Reason}" : null;
        _retry = (time.GetTimestamp(), Fault is null ? _backoff.Reset() : _backoff.Next());
        return outcome is not LeaseAcquireResult.LeaseLost;
    }

    /// <summary>Whether this agent may take the lease back: it was deleted, or restored from a backup that names an earlier agent of this node.</summary>
    /// <remarks>A leaving agent, whose record has no address, never does, because its successor may hold the lease.</remarks>
    private bool MayReclaim(Lease? current) =>
        Record.Address is not null && (current is null || RemotingJson.TryDecode(current.Value, RemotingJson.Default.SlotRecord)?.Node == Record.Node);

    private static TimeSpan Remaining(TimeSpan interval, TimeSpan elapsed) => elapsed < interval ? interval - elapsed : TimeSpan.Zero;

    private static HeldLease CreateLease(IClusterStore store, int number, long version, string instance, TimeSpan duration, TimeProvider time)
    {
        var lease = new HeldLease(store, SlotRecord.LeaseName(number), duration, time,
            l => RemotingJson.TryDecode(l.Value, RemotingJson.Default.SlotRecord)?.Instance == instance);
        lease.SetExpectedVersion(version);
        return lease;
    }
}
