using System.Collections.Concurrent;

namespace Fabric.DomainNames.Agent;

/// <summary>Counts DNS answers that never reach the agent. Open vSwitch does not report them, so it compares each pod's meters with what arrived.</summary>
/// <param name="onLoss">Called on the event loop with a pod's port and the number of packets.</param>
internal sealed class LossMonitor(Action<uint, DnsLoss, long> onLoss, TimeProvider time)
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(4);

    /// <summary>The time that a packet may take from its meter to the connection's queue.</summary>
    private static readonly TimeSpan s_maxTransitTime = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<uint, long> _received = [];

    /// <summary>Can be called on any thread.</summary>
    public void OnPacketReceived(ReceivedPacket packet)
    {
        if (!packet.IsDenied)
            _received.AddOrUpdate(packet.Port, 1, (_, count) => count + 1);
    }

    public async Task RunAsync(IDnsChannel channel, CancellationToken cancellationToken)
    {
        Dictionary<uint, Losses>? previous = null;
        while (true)
        {
            var before = _received.ToArray().ToDictionary();
            var meters = await channel.ReadMetersAsync(cancellationToken);
            await Task.Delay(s_maxTransitTime, time, cancellationToken);
            await channel.DrainAsync(cancellationToken);
            // For a port that has no meter now, offset the packets received so far, because its next meter will count from zero.
            var current = before.ToDictionary(port => port.Key, port => new Losses(0, -port.Value));
            foreach (var podMeters in meters.GroupBy(meter => DnsFlows.PortOfAnswerMeter(meter.Id)))
            {
                if (podMeters.Key is not { } port)
                    continue;
                var (packets, dropped) = (podMeters.Sum(meter => (long)meter.Packets), podMeters.Sum(meter => (long)meter.Dropped));
                var upperBound = new Losses(dropped, packets - dropped - before.GetValueOrDefault(port));
                var inTransit = _received.GetValueOrDefault(port) - before.GetValueOrDefault(port);
                current[port] = previous is null ? upperBound : Report(port, previous.GetValueOrDefault(port), upperBound, inTransit);
            }
            previous = current;
            await Task.Delay(s_interval, time, cancellationToken);
        }
    }

    /// <param name="inTransit">The packets that arrived during this measurement. The meter's count may or may not include them.</param>
    private Losses Report(uint port, Losses previous, Losses upperBound, long inTransit)
    {
        var current = upperBound with { InQueues = Math.Clamp(previous.InQueues, upperBound.InQueues - inTransit, upperBound.InQueues) };
        if (current.ByMeter > previous.ByMeter)
            onLoss(port, DnsLoss.Rate, current.ByMeter - previous.ByMeter);
        if (current.InQueues > previous.InQueues)
            onLoss(port, DnsLoss.Queue, current.InQueues - previous.InQueues);
        return current;
    }

    private readonly record struct Losses(long ByMeter, long InQueues);
}

internal enum DnsLoss
{
    /// <summary>The pod's meter dropped the packet.</summary>
    Rate,

    /// <summary>A queue between the datapath and the agent was full.</summary>
    Queue,
}
