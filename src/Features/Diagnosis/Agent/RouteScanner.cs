using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis.Agent;

/// <summary>Reads the host's routes to the addresses outside the pod network, and to the nodes, that don't answer. Lives on the event loop.</summary>
internal sealed class RouteScanner(Func<NodeState> state, EvidenceRecorder recorder, WorkQueues queues) : IAgentPart, ITrafficListener
{
    private const int MaxTargets = 8, MaxRecent = 256;

    /// <summary>An unchanged route is recorded again after this time.</summary>
    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromMinutes(4);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("route-scans"));
    private readonly HashSet<IpAddress> _pending = [];
    private readonly List<RouteScan> _recent = [];

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        _pending.UnionWith(from record in records
                           where record.Outcomes is { Unanswered: not null } or { Unreachable: not null }
                           where record.Flow is { Network: null, HasEndpoint: true, Target.Kind: not TrafficEndKind.Pod }
                               && record.Flow.Source.Node == record.Node
                           select record.Flow.Target.Address);
        _pending.UnionWith(recorder.Active.PeerAddresses(state()));
        if (_pending.Count > 0)
            _queue.Add();
    }

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(_ => ScanPendingAsync(), cancellationToken);

    public Task FlushAsync() => _queue.FlushAsync();

    private async ValueTask<WorkResult> ScanPendingAsync()
    {
        var now = queues.Time.GetUtcNow();
        _recent.RemoveAll(scan => (now - scan.At).Duration() > s_refreshInterval);
        var targets = _pending.OrderBy(target => _recent.Exists(scan => scan.Target == target)).Take(MaxTargets).ToArray();
        _pending.Clear();
        foreach (var scan in targets.Length == 0 ? [] : await Task.Run(() => Read(targets, now)))
        {
            if (_recent.Count >= MaxRecent || _recent.FindLast(old => old.Target == scan.Target) is { } before && before with { At = now } == scan)
                continue;
            _recent.Add(scan);
            recorder.Add(scan);
        }
        return WorkResult.Done;
    }

    private static List<RouteScan> Read(IpAddress[] targets, DateTimeOffset now)
    {
        try
        {
            using var host = RouteNetlink.Open();
            return [.. targets.Select(target => RouteReader.Read(host, target, now))];
        }
        catch (Exception e) when (e is NetlinkException or SystemCallException)
        {
            // The diagnosis then says nothing about the route.
            return [];
        }
    }
}
