using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>
/// Finds a pod's listening ports when its connections are stalled because conntrack has lost them. The ports show which side of such a connection is the
/// server, and so which policy rules apply.
/// </summary>
/// <remarks>
/// The ports are rarely needed and can change at any time, so they are kept only while they are needed, and are rescanned during that time. Lives on the
/// event loop.
/// </remarks>
/// <param name="readFlowStats">Reads a table's flows with their counters.</param>
/// <param name="readPorts">As <see cref="Read"/>; called on any thread.</param>
public sealed class ListeningPortScanner(
    NodeProjection projection, FlowPlan plan, Reconciler reconciler, Func<byte, CancellationToken, Task<IReadOnlyList<FlowStatistics>>> readFlowStats,
    Func<SandboxRef, PodListeningPorts> readPorts, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <summary>The scan interval after an Open vSwitch outage, when connections are most likely to be stalled.</summary>
    private static readonly TimeSpan FastPollInterval = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan FastPollDuration = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan ScanLifetime = TimeSpan.FromMinutes(1);

    private readonly PolicyFlowSource _policies = plan.Sources.OfType<PolicyFlowSource>().Single();
    private readonly Dictionary<AttachmentId, long> _neededAt = [];

    /// <summary>The drop counters at the last poll, for the flows of pods that are not being scanned.</summary>
    private Dictionary<FlowKey, ulong> _dropped = [];

    private long? _reconnectedAt;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        reconciler.Resynchronised += OnReconnected;
        try
        {
            while (true)
            {
                await Task.Delay(_reconnectedAt is { } at && time.GetElapsedTime(at) < FastPollDuration ? FastPollInterval : PollInterval, time,
                    cancellationToken);
                await ScanAsync(cancellationToken);
            }
        }
        finally
        {
            reconciler.Resynchronised -= OnReconnected;
        }

        void OnReconnected() => (_reconnectedAt, _dropped) = (time.GetTimestamp(), []);
    }

    private async Task ScanAsync(CancellationToken cancellationToken)
    {
        var stalled = _policies.AwaitingListeningPorts.ToDictionary(w => w.Flow, w => w.Attachment);
        if (stalled.Count > 0)
        {
            try
            {
                var dropped = (await readFlowStats((byte)PipelineTable.MidStream, cancellationToken)).Where(f => stalled.ContainsKey(f.Flow.Key))
                    .ToDictionary(f => f.Flow.Key, f => f.Packets);
                foreach (var (flow, _) in dropped.Where(f => f.Value > _dropped.GetValueOrDefault(f.Key)))
                    _neededAt[stalled[flow]] = time.GetTimestamp();
                _dropped = dropped;
            }
            catch (SwitchException)
            {
                // No connection waits for a scan while Open vSwitch is down.
                return;
            }
        }
        var ports = projection.State.Ports;
        foreach (var expired in _neededAt.Where(a => !ports.ContainsKey(a.Key) || time.GetElapsedTime(a.Value) >= ScanLifetime).Select(a => a.Key).ToArray())
            _neededAt.Remove(expired);
        if (_neededAt.Count == 0 && _policies.ListeningPorts.IsEmpty)
            return;
        var targets = _neededAt.Keys.Select(a => (Attachment: a, ports[a].Request!.Sandbox)).ToArray();
        var found = await Task.Run(() => Array.ConvertAll(targets, a => KeyValuePair.Create(a.Attachment, readPorts(a.Sandbox))), cancellationToken);
        _policies.ListeningPorts = _policies.ListeningPorts.RemoveRange(_policies.ListeningPorts.Keys.Where(a => !_neededAt.ContainsKey(a)))
            .SetItems(found.Where(f => !f.Value.Equals(_policies.ListeningPorts.GetValueOrDefault(f.Key))));
        reconciler.Wake();
    }

    /// <summary>Reads a pod's listening ports. They are unknown if this process can't enter the pod's network namespace.</summary>
    public static PodListeningPorts Read(SandboxRef sandbox)
    {
        try
        {
            using var netns = LinuxSandbox.Find(sandbox);
            return new PodListeningPorts(netns is null ? null : ListeningPorts.Read(netns));
        }
        catch (Exception e) when (e is SystemCallException or IOException or UnauthorizedAccessException)
        {
            return new PodListeningPorts(null);
        }
    }
}
