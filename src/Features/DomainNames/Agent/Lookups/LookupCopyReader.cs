using Fabric.Agent.Base;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Microsoft.Extensions.Logging;

namespace Fabric.DomainNames.Agent;

/// <summary>Passes the copies of DNS answers to <see cref="LookupFailures"/>, and reports lost ones. Lives on the event loop.</summary>
/// <remarks>It has its own OpenFlow connection, so the copies share no queue with held answers or denied packets.</remarks>
internal sealed class LookupCopyReader(string runDirectory, LookupFailures failures, Func<NodeState> state, TimeProvider time, ILogger<LookupCopyReader> log)
    : IAgentPart
{
    /// <summary>The meters are read often only while a search waits for them. Otherwise the readings only date the losses.</summary>
    private static readonly TimeSpan s_lossInterval = TimeSpan.FromSeconds(2), s_quietLossInterval = TimeSpan.FromSeconds(10);

    /// <summary>Waking up for each copy would cost many times more than reading it.</summary>
    private static readonly OpenFlowConnectionOptions s_batched = new() { PollInterval = TimeSpan.FromMilliseconds(500) };

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var backoff = new Backoff(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(2));
        while (true)
        {
            try
            {
                if (state().Bridge.Configured is { } bridge)
                    await ReadAsync($"unix:{runDirectory}/{bridge.Bridge}.mgmt", backoff, cancellationToken);
            }
            catch (OpenFlowException e)
            {
                // The reconciler reports an outage of Open vSwitch.
                log.LogDebug("copies of DNS answers are not read: {Reason}", e.Message);
                failures.OnInterruption(time.GetUtcNow());
                failures.LossesKnownUntil = DateTimeOffset.MaxValue;
            }
            await Task.Delay(backoff.Next(), time, cancellationToken);
        }
    }

    private async Task ReadAsync(string address, Backoff backoff, CancellationToken cancellationToken)
    {
        var losses = new CopyLosses();
        await using var connection = await OpenFlowConnection.ConnectAsync(address, time, s_batched, cancellationToken);
        await connection.SetControllerIdAsync(DnsLayout.CopyControllerId, cancellationToken);
        // Subscribing to packet-ins also sets the bridge's fragment handling, which must match the reconciler's setting.
        await connection.SetFragmentHandlingAsync(FragmentHandling.NxMatch, cancellationToken);
        await connection.ReceivePacketsAsync(packet => Receive(packet, losses), cancellationToken);
        failures.OnInterruption(time.GetUtcNow());
        long? readAt = null;
        while (!connection.Disconnected.IsCompleted)
        {
            if (readAt is not { } at || failures.AwaitsLosses || losses.IsOutdated && time.GetElapsedTime(at) >= s_quietLossInterval)
            {
                var now = time.GetUtcNow();
                foreach (var (port, copies) in losses.Update(await connection.DumpMeterStatisticsAsync(null, cancellationToken)))
                    failures.OnLoss(port, time.GetUtcNow(), copies);
                (failures.LossesKnownUntil, readAt) = (now, time.GetTimestamp());
                backoff.Reset();
            }
            await Task.Delay(s_lossInterval, time, cancellationToken);
        }
        throw await connection.Disconnected;
    }

    /// <summary>Runs on the connection's thread.</summary>
    private void Receive(PacketIn copy, CopyLosses losses)
    {
        var port = (uint)(copy.Metadata.Find(RegisterLayout.OutPort.Field)?.Value ?? 0);
        losses.OnReceived(port);
        if (IpPacket.Read(copy.Frame) is { } packet)
            failures.Enqueue(LookupAnswer.ReadDatagram(port, packet, time.GetUtcNow()));
    }
}
