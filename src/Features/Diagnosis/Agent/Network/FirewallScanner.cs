using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Linux.Nftables;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis.Agent;

/// <summary>
/// Traces the next packets of failing connections through the firewalls of the node and its pods, and records drops. Lives on the event loop.
/// </summary>
internal sealed class FirewallScanner(FirewallTracer tracer, Func<NodeState> state, EvidenceRecorder recorder, EventLoop loop, WorkQueues queues)
    : IAgentPart, ITrafficListener
{
    private const int MaxNetworks = 8, MaxServers = 16, MaxSuspects = 512;

    private static readonly TimeSpan s_traceTime = TimeSpan.FromSeconds(8), s_firstPause = TimeSpan.FromSeconds(15), s_maxPause = TimeSpan.FromMinutes(4),
        s_forgetTime = TimeSpan.FromMinutes(1);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("firewall-traces"));
    private readonly Dictionary<(IpAddress? Pod, TracedServer Server), Suspect> _suspects = [];

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        var now = queues.Time.GetUtcNow();
        foreach (var (key, _) in _suspects.Where(entry => (now - entry.Value.FailedAt).Duration() > s_forgetTime).ToList())
            _suspects.Remove(key);
        var peers = recorder.Active.PeerAddresses(state()).Select(peer => ((IpAddress?)null, new TracedServer(peer.ToIPAddress(), 0, 0)));
        foreach (var key in peers.Concat(records.Where(MayBeFiltered).SelectMany(PlacesOf)))
        {
            if (_suspects.TryGetValue(key, out var known) || _suspects.Count < MaxSuspects)
                _suspects[key] = (known ?? new Suspect(now, s_firstPause)) with { FailedAt = now };
        }
        if (_suspects.Values.Any(suspect => suspect.IsDue))
            _queue.Add();
    }

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(TraceDueAsync, cancellationToken);

    private static bool MayBeFiltered(TrafficRecord record) => record.Flow is { Network: null, Lookup: null }
        && (record.Outcomes.FailedToConnect > 0 || record.Outcomes is { Untracked: not null } or { Stalled: not null } or { Reset: not null });

    /// <summary>The namespaces of this node that a flow passes, each with the server's address there.</summary>
    private static IEnumerable<(IpAddress?, TracedServer)> PlacesOf(TrafficRecord record)
    {
        var flow = record.Flow;
        var dialled = new TracedServer(flow.RequestedAddress.ToIPAddress(), flow.Protocol, flow.Service?.Port ?? flow.Port);
        var endpoint = new TracedServer(flow.Target.Address.ToIPAddress(), flow.Protocol, flow.Port);
        if (flow.Source.Node == record.Node && flow.Source.Kind == TrafficEndKind.Pod)
            yield return (flow.Source.Address, dialled);
        if (flow.Target.Node == record.Node && flow.Target.Kind == TrafficEndKind.Pod)
            yield return (flow.Target.Address, endpoint);
        // Between two pods, packets stay in Open vSwitch unless the host's proxy translates them.
        if (flow is { Source.Kind: TrafficEndKind.Pod, Target.Kind: TrafficEndKind.Pod, Service: null })
            yield break;
        yield return (null, dialled);
        yield return (null, endpoint);
    }

    private async ValueTask<WorkResult> TraceDueAsync(CancellationToken cancellationToken)
    {
        var traces = new List<Task>();
        // New failures come first.
        var due = _suspects.Where(entry => entry.Value.IsDue).OrderBy(entry => entry.Value.Pause).ThenBy(entry => entry.Value.DueAt);
        foreach (var place in due.GroupBy(entry => entry.Key.Pod).Take(MaxNetworks).ToList())
        {
            var chosen = place.Take(MaxServers).ToList();
            foreach (var (key, suspect) in chosen)
                _suspects[key] = suspect.Postpone(queues.Time.GetUtcNow());
            if ((place.Key is { } pod ? LocalNetwork.OfPod(state(), pod) : LocalNetwork.Host) is not { } network)
                continue;
            TracedServer[] servers = [.. chosen.Select(entry => entry.Key.Server)];
            traces.Add(Task.Run(() => tracer.TraceAsync(network, servers, s_traceTime, Record, cancellationToken), cancellationToken));
        }
        await Task.WhenAll(traces);
        return WorkResult.Done;
    }

    private void Record(FirewallDrop drop) => _ = loop.RunAsync(() =>
    {
        recorder.Add(drop);
        return Task.CompletedTask;
    });

    private sealed record Suspect(DateTimeOffset DueAt, TimeSpan Pause)
    {
        public DateTimeOffset FailedAt { get; init; }

        public bool IsDue => FailedAt >= DueAt;

        public Suspect Postpone(DateTimeOffset now) => this with { DueAt = now + Pause, Pause = 2 * Pause < s_maxPause ? 2 * Pause : s_maxPause };
    }
}
