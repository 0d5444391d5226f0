using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Probes the paths to other nodes, and records faults. The probe rate is independent of the cluster's size. Lives on the event loop.</summary>
/// <remarks>
/// Each round probes a few suspect paths, which have failed connections or a fault, and two that carry traffic. Idle paths are probed less often, in turn.
/// </remarks>
internal sealed class PathMonitor(PathProbe probe, Func<NodeState> state, IFaultLog faults, TimeProvider time) : IAgentPart, ITrafficListener
{
    public const int MaxSuspectProbes = 6, MaxActiveProbes = 2;

    private const int RoundsPerIdleProbe = 10;

    private static readonly TimeSpan s_roundInterval = TimeSpan.FromSeconds(1), s_activeInterval = TimeSpan.FromSeconds(5),
        s_idleTimeout = TimeSpan.FromMinutes(5);

    private readonly Dictionary<(NodeName Peer, bool IsV6), Usage> _paths = [];

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        foreach (var record in records)
        {
            if ((record.Flow.Source.Node == record.Node ? record.Flow.Target.Node : record.Flow.Source.Node) is not { } peer || peer == record.Node)
                continue;
            var usage = UsageOf(peer, record.Flow.Target.Address.IsV6);
            usage.UsedAt = time.GetTimestamp();
            usage.IsSuspect |= record.Outcomes is { Unanswered: not null } or { Unreachable: not null } or { Stalled: not null };
        }
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (var round = 1L; ; round++)
        {
            await Task.Delay(s_roundInterval, time, cancellationToken);
            if (_paths.Count > 0 || faults.Active.Count > 0 || round % RoundsPerIdleProbe == 0)
                await ProbeRoundAsync(round, cancellationToken);
        }
    }

    public Task ProbeRoundAsync(long round, CancellationToken cancellationToken) =>
        Task.WhenAll(SelectDuePaths(round).Select(path => ProbeAsync(path.Peer, path.IsV6, cancellationToken)));

    private (NodeName Peer, bool IsV6)[] SelectDuePaths(long round)
    {
        foreach (var fault in faults.Active.Where(fault => fault.Peer is not null))
            UsageOf(fault.Peer!.Value, fault.IsV6).IsSuspect = true;
        foreach (var (path, usage) in _paths)
        {
            if (!usage.IsSuspect && IsOlder(usage.UsedAt, s_idleTimeout))
                _paths.Remove(path);
        }
        var byAge = _paths.OrderBy(path => path.Value.ProbedAt);
        var due = byAge.Where(path => path.Value.IsSuspect).Take(MaxSuspectProbes)
            .Concat(byAge.Where(path => !path.Value.IsSuspect && IsOlder(path.Value.ProbedAt, s_activeInterval)).Take(MaxActiveProbes))
            .Select(path => path.Key);
        return [.. due.Union(round % RoundsPerIdleProbe == 0 ? NextIdlePaths(round / RoundsPerIdleProbe) : [])];
    }

    /// <summary>Selects the next peer's paths, round-robin. Each node begins with its successor by name, which spreads the probes.</summary>
    private IEnumerable<(NodeName, bool)> NextIdlePaths(long idleRound)
    {
        if (state() is not { Agent.Node: var localNode, Tunnels: { IsEmpty: false } tunnels })
            return [];
        var tunnel = tunnels.Values.ElementAt((int)((tunnels.Keys.Count(peer => peer.CompareTo(localNode) < 0) + idleRound - 1) % tunnels.Count));
        return tunnel.PodCidrs.Select(cidr => (tunnel.Peer, cidr.IsV6));
    }

    private async Task ProbeAsync(NodeName peer, bool isV6, CancellationToken cancellationToken)
    {
        var usage = UsageOf(peer, isV6);
        (usage.ProbedAt, usage.IsSuspect) = (time.GetTimestamp(), false);
        var activeFault = faults.Active.FirstOrDefault(fault => fault.Peer == peer && fault.IsV6 == isV6);
        try
        {
            faults.Set(NodeFault.KeyOf(peer, isV6), await probe.RunAsync(state(), peer, isV6, activeFault, cancellationToken));
        }
        catch (KernelException)
        {
            // The gateway is missing or being changed, which says nothing about the path.
        }
    }

    private Usage UsageOf(NodeName peer, bool isV6) => _paths.TryGetValue((peer, isV6), out var usage) ? usage : _paths[(peer, isV6)] = new Usage();

    private bool IsOlder(long? timestamp, TimeSpan age) => timestamp is not { } at || time.GetElapsedTime(at) >= age;

    private sealed class Usage
    {
        public long? UsedAt { get; set; }

        public long? ProbedAt { get; set; }

        public bool IsSuspect { get; set; }
    }
}
