using System.Threading.Channels;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy.Agent;

namespace Fabric.FlowRecords.Agent;

/// <summary>Counts the packets that policies drop, from rate-limited copies (packet-ins), because conntrack never has their connections.</summary>
/// <remarks><see cref="Enqueue"/> may be called on any thread, the rest on one at a time.</remarks>
/// <param name="meterDrops">Reads how many copies the datapath's meter has dropped; null if that fails.</param>
internal sealed class DeniedPackets(ConnectionSums sums, ConnectionIndex index, Func<CancellationToken, Task<ulong?>> meterDrops, TimeProvider time)
{
    private const int MaxQueued = 4096, MaxAttempts = 16_384;

    /// <summary>Packets from the same source port within this time are one attempt. Linux retransmits a SYN after at most 64 s.</summary>
    private static readonly TimeSpan s_attemptWindow = TimeSpan.FromSeconds(70);

    private readonly Channel<(PacketIn Packet, DateTimeOffset At)> _queue = Channel.CreateBounded<(PacketIn, DateTimeOffset)>(MaxQueued);
    private HashSet<(ushort, ConnectionTuple, ushort)> _attempts = [], _earlierAttempts = [];
    private DateTimeOffset _attemptsSince;
    private ulong? _meterDrops;
    private bool _isMeterDue = true;
    private int _overflow;

    public ProbeTraffic? Probes { get; init; }

    /// <summary>Whether the meter dropped copies when it was last read.</summary>
    public bool IsLosing { get; private set; }

    public void Enqueue(PacketIn packet)
    {
        if (!_queue.Writer.TryWrite((packet, time.GetUtcNow())))
            Interlocked.Increment(ref _overflow);
    }

    public void ProcessQueue()
    {
        while (_queue.Reader.TryRead(out var copy))
        {
            if (DroppedPacket.Of(copy.Packet) is not { Connection: var c } dropped)
                continue;
            var key = new ConnectionKey(dropped.Zone, c.Protocol, c.Source, c.Target, c.Port)
                { DropDirection = dropped.Direction, Frontend = dropped.Frontend };
            if (Probes?.Includes(key, dropped.SourcePort) == true)
                continue;
            index.Add(key, dropped.SourcePort);
            sums.Add(key, new TrafficCounts(IsNewAttempt(dropped, copy.At) ? 1 : 0, 0, 1, dropped.Bytes), copy.At);
            _isMeterDue = true;
        }
        if (Interlocked.Exchange(ref _overflow, 0) is > 0 and var lost)
            sums.RecordLoss(TrafficLossKind.Denied, lost);
    }

    /// <summary>Counts the copies that the meter has dropped as unrecorded. The meter is read only after copies arrived, as it drops none otherwise.</summary>
    public async Task CountLossesAsync(CancellationToken cancellationToken)
    {
        if (!_isMeterDue || await meterDrops(cancellationToken) is not { } dropped)
            return;
        // A reconfigured meter restarts at 0.
        var lost = _meterDrops is not { } before ? 0 : dropped >= before ? dropped - before : dropped;
        if (lost > 0)
            sums.RecordLoss(TrafficLossKind.Denied, (long)lost);
        (_meterDrops, _isMeterDue, IsLosing) = (dropped, lost > 0, lost > 0);
    }

    private bool IsNewAttempt(DroppedPacket packet, DateTimeOffset at)
    {
        var age = (at - _attemptsSince).Duration();
        if (age > s_attemptWindow || _attempts.Count == MaxAttempts)
            (_earlierAttempts, _attempts, _attemptsSince) = (age > 2 * s_attemptWindow ? [] : _attempts, [], at);
        var attempt = (packet.Zone, packet.Connection, packet.SourcePort);
        return _attempts.Add(attempt) && !_earlierAttempts.Contains(attempt);
    }
}
