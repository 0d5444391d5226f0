using System.Collections.Immutable;
using System.Net;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis.Agent;

/// <summary>Reads the listening ports of pods that have refused a connection, and those of the host. Lives on the event loop.</summary>
internal sealed class ListenerScanner(Func<NodeState> state, EvidenceRecorder recorder, WorkQueues queues) : IAgentPart, ITrafficListener
{
    private const int MaxPods = 16, MaxHostAddresses = 4, MaxListeners = 64;

    /// <summary>An unchanged result is recorded again after this time.</summary>
    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromSeconds(45);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("listener-scans"));
    private readonly HashSet<TrafficEnd> _pending = [];
    private readonly List<ListenerScan> _recent = [];

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        _pending.UnionWith(records.Where(r => r is { Outcomes.Refused: not null, Flow: { Protocol: PortRange.Tcp, Target.Kind: TrafficEndKind.Pod } }
            && r.Flow.Target.Node == r.Node).Select(r => r.Flow.Target));
        if (_pending.Count > 0)
            _queue.Add();
    }

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(_ => ScanPendingAsync(), cancellationToken);

    public Task FlushAsync() => _queue.FlushAsync();

    /// <returns>Null if the list is too long to record.</returns>
    public static ImmutableArray<Listener>? ListenersOf(IEnumerable<IPEndPoint> sockets, IpAddress address)
    {
        var listeners = sockets.GroupBy(socket => socket.Port, socket => ScopeOf(socket.Address, address))
            .Select(port => new Listener((ushort)port.Key, port.Min())).OrderBy(listener => listener.Port).ToImmutableArray();
        return listeners.Length <= MaxListeners ? listeners : null;
    }

    private async ValueTask<WorkResult> ScanPendingAsync()
    {
        _recent.RemoveAll(scan => (queues.Time.GetUtcNow() - scan.At).Duration() > s_refreshInterval);
        var pods = _pending.OrderBy(pod => _recent.Exists(scan => scan.Pod == pod.Address)).Take(MaxPods).ToArray();
        _pending.Clear();
        foreach (var pod in pods)
            await ScanAsync(pod);
        return WorkResult.Done;
    }

    /// <summary>Only other nodes record the connections that this host refuses them, so its ports are read for each query.</summary>
    public void AddHost() => _pending.UnionWith((state().Bridge.Configured is { } bridge ? bridge.Vteps.Union(bridge.NodeAddresses ?? []) : [])
        .Where(address => !_recent.Exists(scan => scan.Pod == address && (queues.Time.GetUtcNow() - scan.At).Duration() < s_refreshInterval / 3))
        .Take(MaxHostAddresses).Select(address => new TrafficEnd(address, TrafficEndKind.Node)));

    private async Task ScanAsync(TrafficEnd pod)
    {
        var port = state().Ports.Values.FirstOrDefault(p => p.IsDesired && p.Request!.Pod?.Name == pod.Pod && p.Addresses.Any(a => a.Address == pod.Address));
        if (port is null && pod.Kind == TrafficEndKind.Pod || await Task.Run(() => Read(port?.Request!.Sandbox, pod.Address)) is not { } listeners
            || _recent.FindLast(scan => scan.Pod == pod.Address)?.Listeners.SequenceEqual(listeners) == true)
            return;
        _recent.Add(new ListenerScan(queues.Time.GetUtcNow(), pod.Address, listeners));
        recorder.Add(_recent[^1]);
    }

    /// <param name="sandbox">Null for the host.</param>
    /// <returns>Null if the list can't be read, or is too long to record.</returns>
    private static ImmutableArray<Listener>? Read(SandboxRef? sandbox, IpAddress address)
    {
        try
        {
            using var netns = sandbox is null ? NetworkNamespace.Own : LinuxSandbox.Find(sandbox);
            return netns is null ? null : ListenersOf(ListeningPorts.ReadSockets(netns), address);
        }
        catch (Exception e) when (e is SystemCallException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static ListenerScope ScopeOf(IPAddress bound, IpAddress podAddress)
    {
        bound = bound.IsIPv4MappedToIPv6 ? bound.MapToIPv4() : bound;
        if (IPAddress.IsLoopback(bound))
            return ListenerScope.Loopback;
        return bound.Equals(IPAddress.IPv6Any) || bound.Equals(podAddress.ToIPAddress()) || bound.Equals(IPAddress.Any) && !podAddress.IsV6
            ? ListenerScope.All
            : ListenerScope.Other;
    }
}
