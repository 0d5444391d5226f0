using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;
using Microsoft.Extensions.Logging;

namespace Fabric.FlowRecords.Agent;

/// <summary>Receives each batch of flow records, on the event loop. It must not block.</summary>
public interface ITrafficListener
{
    void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses);
}

/// <summary>For other features that read the file of flow records. Used on the event loop.</summary>
public interface ITrafficFile
{
    /// <summary>Stores everything up to now.</summary>
    /// <returns>The file's path.</returns>
    Task<string> FlushAsync(CancellationToken cancellationToken);

    /// <summary>Stores everything up to now, and returns the file with what only a running agent knows.</summary>
    Task<LiveRecords> CaptureAsync(CancellationToken cancellationToken);

    /// <summary>Stores what has been collected so far, without listing the open connections. The next periodic write is postponed.</summary>
    Task StoreAsync(CancellationToken cancellationToken);

    /// <summary>Reports that the file could not be read. If it is damaged, the next write replaces it. Can be called on any thread.</summary>
    void Report(JournalException failure);
}

/// <summary>A node's file of flow records at one moment. Can be used on any thread.</summary>
/// <param name="IsOpen">Whether a flow has a connection.</param>
/// <param name="Dns">The pods' current DNS answers.</param>
/// <param name="Fault">Why connections are not recorded; null if they are.</param>
public sealed record LiveRecords(string Path, Func<TrafficFlow, bool> IsOpen, DnsIndex Dns, string? Fault);

/// <summary>Keeps the node's flow records: collects connections, adds pod names, and passes per-flow totals to the store and the listeners.</summary>
/// <remarks>Lives on the event loop, and reads and writes off it. Forwarding never depends on it.</remarks>
internal sealed class TrafficRecorder : IAgentPart, IStatusSource, IConnectionRecords, ITrafficFile, IDisposable
{
    /// <summary>Above this many conntrack events in one read, the next read comes sooner, before the socket's buffer fills.</summary>
    private const int BusyEvents = 200;

    /// <summary>Losses are never evicted, so one write stores only a few.</summary>
    private const int MaxLossScopes = 8;

    private static readonly TimeSpan s_idleInterval = TimeSpan.FromSeconds(1), s_busyInterval = TimeSpan.FromMilliseconds(200),
        s_flushInterval = TimeSpan.FromSeconds(10);

    private readonly NodeName _node;
    private readonly Func<NodeState> _state;
    private readonly Func<NodeSnapshot> _snapshot;
    private readonly FlowNamer _namer;
    private readonly ITrafficListener[] _listeners;
    private readonly INetworkErrorListener[] _errorListeners;
    private readonly int _agentPort;
    private readonly SocketMonitor _sockets;
    private readonly TimeProvider _time;
    private readonly ConnectionSums _sums;
    private readonly KernelConnections _kernel;
    private readonly DeniedPackets _denied;
    private readonly ConnectionCollector _collector;
    private readonly FlowResolver _resolver;
    private readonly TrafficStore _store;
    private readonly SemaphoreSlim _lock = new(1);
    private readonly SourceShares _pendingShares = new(ConnectionSums.MaxKeys);
    private readonly PodRecordBuffer _pods = new();
    private readonly OutcomeHints _hints;
    private readonly LookupFailures _lookups;
    private readonly Dictionary<OpenKey, DateTimeOffset> _seenOpen = [];
    private Dictionary<(TrafficFlow Flow, bool IsAfterFailure), TrafficRecord> _pending = [];
    private HashSet<OpenKey> _open = [];
    private long? _flushedAt;
    private bool _isRunning;

    public TrafficRecorder(NodeOptions options, Func<NodeState> state, Func<NodeSnapshot> snapshot, OvsSwitch ovs, FlowNamer namer,
        IEnumerable<ITrafficListener> listeners, IEnumerable<INetworkErrorListener> errorListeners, LookupFailures lookups, ProbeTraffic probes,
        TimeProvider time, ILogger<TrafficRecorder> log)
    {
        (_node, _state, _snapshot, _namer, _listeners, _time) = (options.NodeName, state, snapshot, namer, [.. listeners], time);
        (_sums, _lookups, _hints) = (new ConnectionSums(_node, time), lookups, new OutcomeHints { Probes = probes });
        _kernel = new KernelConnections(_sums, _hints, new Sysctl(options.SysctlDir), options.FlowRecords!.MaxEvents, time);
        (_errorListeners, _agentPort) = ([.. errorListeners], options.RemotingAddress?.Port ?? NodeOptions.RemotingPort);
        var observations = new SocketObservations(_sums, _hints.Connections) { Probes = probes };
        _sockets = new SocketMonitor(observations, _hints.Errors, time) { IsOn = options.FlowRecords!.ReadsSockets };
        var lostCopies = new LostDropCopies();
        _denied = new DeniedPackets(_sums, _hints.Connections, token => MeterDropsAsync(ovs, lostCopies, token), time) { Probes = probes };
        _collector = new ConnectionCollector(_kernel, new UserspaceConnections(_sums, _hints, options.OvsRunDir, time), _denied, _sockets, observations, time);
        _resolver = new FlowResolver(_node, options.NoMasqueradeCidrs);
        _store = new TrafficStore(Path.Combine(options.StateDir, TrafficFile.Name), _node, options.FlowRecords!.Retention, time, log);
        ovs.PacketReceived += _denied.Enqueue;
        ovs.PacketReceived += _hints.Enqueue;
    }

    /// <inheritdoc cref="KernelConnections.Sampling"/>
    public uint Sampling => _kernel.Sampling;

    public AgentStatus AddTo(AgentStatus status) => status.WithConditions(
        (_collector.Fault ?? _store.Fault ?? _store.Warning ?? _sockets.Fault) is { } fault ? $"flow records are incomplete: {fault}" : null,
        Sampling > 1 ? $"flow records are estimated from 1 in {Sampling} conntrack events: raise --flow-records-rate for exact counts" : null);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _isRunning = true;
        try
        {
            while (true)
            {
                var events = await StepAsync(isQuery: false, cancellationToken);
                var interval = events > BusyEvents ? s_busyInterval : s_idleInterval;
                await (_store.NeedsTrimming ? TrimAsync(interval, cancellationToken) : Task.Delay(interval, _time, cancellationToken));
            }
        }
        finally
        {
            _isRunning = false;
            await _lock.WaitAsync(CancellationToken.None);
            await FlushAsync(isLast: true, new CancellationToken(canceled: true));
            Dispose();
            _lock.Release();
        }
    }

    public async Task<string> FlushAsync(CancellationToken cancellationToken)
    {
        await StepAsync(isQuery: true, cancellationToken);
        return _store.Path;
    }

    public Task StoreAsync(CancellationToken cancellationToken)
    {
        _flushedAt = null;
        return StepAsync(isQuery: false, CancellationToken.None).WaitAsync(cancellationToken);
    }

    public void Report(JournalException failure) => _store.Report(failure);

    public async Task<LiveRecords> CaptureAsync(CancellationToken cancellationToken)
    {
        var path = await FlushAsync(cancellationToken);
        var open = _open;
        return new LiveRecords(path, flow => open.Contains(OpenKey.Of(flow)), new DnsIndex(_snapshot().Dns, _state()), _collector.Fault ?? _store.Fault);
    }

    /// <summary>Stores everything up to now, and reads the last day's connections off the event loop.</summary>
    /// <param name="podFilter">Selects the pods whose connections are wanted. Called on any thread.</param>
    public async Task<ConnectionsResult> ReadConnectionsAsync(Func<RecordedPod, bool>? podFilter, int limit, CancellationToken cancellationToken)
    {
        var (path, isOpen, dns, fault) = await CaptureAsync(cancellationToken);
        var now = _time.GetUtcNow();
        try
        {
            return await Task.Run(() => RecordedConnections.Read(path, _node, now, isOpen, podFilter, dns, limit, cancellationToken), cancellationToken)
                with { Fault = fault };
        }
        catch (JournalException e)
        {
            Report(e);
            return new ConnectionsResult(now, _node, null, fault ?? e.Message, 0, [], []);
        }
    }

    public void Dispose()
    {
        _sockets.Dispose();
        _kernel.Dispose();
        _store.Dispose();
    }

    private async Task<int> StepAsync(bool isQuery, CancellationToken cancellationToken)
    {
        await _lock.WaitAsync(cancellationToken);
        try
        {
            if (!_isRunning)
                return 0;
            var state = _state();
            if (state.Bridge.Configured is { } bridge)
            {
                _sums.DefaultZone = bridge.ConntrackZone;
                _sums.InternalCidrs = [.. bridge.ClusterCidrs, .. bridge.ServiceCidrs ?? [], ServicePortal.Subnet(false), ServicePortal.Subnet(true)];
            }
            _kernel.Host = _kernel.Host.Update(state, _agentPort);
            _hints.ProcessQueue(_time.GetUtcNow());
            CountLookupFailures();
            // A client that disconnects must not abort a conntrack dump, because its first part would then be counted twice.
            var stepToken = isQuery ? CancellationToken.None : cancellationToken;
            var events = await Task.Run(() => _collector.CollectAsync(state, isQuery, stepToken), stepToken);
            if (_hints.Errors.TakeDue(_time.GetUtcNow(), isQuery) is [_, ..] errors)
                Array.ForEach(_errorListeners, listener => listener.Add(errors));
            if (!_sums.IsEmpty && _snapshot() is var snapshot)
                await Task.Run(() => Resolve(snapshot), CancellationToken.None);
            if (isQuery || _flushedAt is not { } flushed || _time.GetElapsedTime(flushed) >= s_flushInterval)
            {
                await _denied.CountLossesAsync(stepToken);
                await FlushAsync(isLast: false, stepToken);
            }
            return events;
        }
        finally
        {
            _lock.Release();
        }
    }

    /// <summary>Makes room in the file until the next step is due. A query need not wait that long.</summary>
    private async Task TrimAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        var start = _time.GetTimestamp();
        while (_store.NeedsTrimming && _time.GetElapsedTime(start) < duration)
        {
            await _lock.WaitAsync(cancellationToken);
            try
            {
                await Task.Run(_store.Trim, CancellationToken.None);
            }
            finally
            {
                _lock.Release();
            }
        }
    }

    private void CountLookupFailures()
    {
        foreach (var failure in _lookups.TakeConfirmed(_time.GetUtcNow()))
        {
            var query = failure.Query;
            if (_hints.Probes.IncludesLookup(query.Source, failure.Lookup.Name))
                continue;
            var key = new ConnectionKey((ushort)_sums.DefaultZone, query.Protocol, query.Source, query.Target, query.Port) { Lookup = failure.Lookup };
            _sums.Add(key, TrafficOutcome.DnsError, failure.Count, failure.At);
        }
        if (_lookups.TakeLost() is > 0 and var lost)
            _sums.RecordLoss(TrafficLossKind.Denied, lost, cause: TrafficLossCause.Lookups);
    }

    private void Resolve(NodeSnapshot snapshot)
    {
        _pods.Observe(snapshot, _time.GetUtcNow());
        // Several keys may be one flow, and their connections were open at the same time.
        var records = _resolver.Resolve(_sums.Drain(), snapshot).GroupBy(r => r.Flow)
            .Select(group => group.Aggregate((a, b) => a.Plus(b) with { Counts = a.Counts.PlusConcurrent(b.Counts) }));
        foreach (var record in records)
        {
            if (record.Counts.Open > 0)
                _seenOpen[OpenKey.Of(record.Flow)] = record.Last;
            // What follows a failure gets a record of its own, whose times show whether the failure comes and goes.
            var key = (record.Flow, _pending.TryGetValue((record.Flow, false), out var first) && LaterSuccesses.StartOf(first) < record.Last);
            var source = record.Flow.Source.Kind == TrafficEndKind.External ? SourceShares.External : record.Flow.Source.Address;
            if (_pending.TryGetValue(key, out var earlier) || _pendingShares.TryTake(source))
                _pending[key] = earlier?.Plus(record) ?? record;
            else
                RecordLoss(record, snapshot.State);
        }
    }

    private void RecordLoss(TrafficRecord record, NodeState state)
    {
        var flow = record.Flow;
        var zone = flow.Network is { } network ? state.Networks[network].ConntrackZone : _sums.DefaultZone;
        var key = new ConnectionKey((ushort)zone, flow.Protocol, flow.Source.Address, flow.Target.Address, flow.Port);
        _sums.RecordLostFlow(flow.Service is { Address: { } address } service ? key with { OriginalTarget = (address, service.Port) } : key, record.Counts);
    }

    private async Task<TrafficLoss[]> TakeLossesAsync(CancellationToken cancellationToken)
    {
        TrafficRecord[] routes = [.. _sums.TakeLostRoutes().Select(lost => _resolver.Outline(lost.Key, lost.Value))];
        var byScope = (await _namer.ResolveNamesAsync(_node, routes, cancellationToken))
            .Select(route => new TrafficLoss(_node, TrafficLossKind.Flows, route.First, route.Last, route.Counts.Connections)
            {
                Scope = LossScope.Of(FlowNamespaces.Of(route.Flow)),
            })
            .GroupBy(loss => loss.Scope, (_, same) => same.Aggregate((a, b) => a.Plus(b))).ToList();
        return [.. _sums.TakeLosses(), .. byScope.Count > MaxLossScopes ? [byScope.Aggregate((a, b) => a.Plus(b))] : byScope];
    }

    private async Task FlushAsync(bool isLast, CancellationToken cancellationToken)
    {
        _flushedAt = _time.GetTimestamp();
        var now = _time.GetUtcNow();
        // Hold back recent records without an endpoint: the next conntrack read may show which one the host chose.
        var pending = _pending.Values.Select(_resolver.WithoutTranslated).OfType<TrafficRecord>()
            .ToLookup(record => isLast || record.Flow.HasEndpoint || record.Flow.Verdict == TrafficVerdict.Denied
                || (now - record.First).Duration() > 2 * s_idleInterval);
        var (records, losses) = (await _namer.ResolveNamesAsync(_node, [.. pending[true]], cancellationToken), await TakeLossesAsync(cancellationToken));
        _pending = pending[false].GroupBy(record => record.Flow).ToDictionary(flow => (flow.Key, false), flow => flow.Aggregate((a, b) => a.Plus(b)));
        _pendingShares.Clear();
        foreach (var listener in _listeners)
            listener.Add(records, losses);
        _resolver.RemoveExpired(now);
        foreach (var (closed, _) in _seenOpen.Where(seen => seen.Value < _collector.OldestDumpTime || seen.Value > now).ToList())
            _seenOpen.Remove(closed);
        _open = [.. _seenOpen.Keys];
        _pods.Observe(_snapshot(), now);
        var pods = _pods.TakePending();
        await Task.Run(() => _store.Write(records, losses, isLast, pods), CancellationToken.None);
    }

    private static async Task<ulong?> MeterDropsAsync(OvsSwitch ovs, LostDropCopies lost, CancellationToken cancellationToken)
    {
        try
        {
            return ovs.HasMeters ? lost.Update(await ovs.DumpMeterStatisticsAsync(cancellationToken)) : null;
        }
        catch (SwitchException)
        {
            // It is read again with the next batch.
            return null;
        }
    }

    /// <summary>A flow without the names and verdicts that may differ between its records.</summary>
    private readonly record struct OpenKey(NetworkName? Network, IpAddress Source, IpAddress Target, byte Protocol, ushort Port)
    {
        public static OpenKey Of(TrafficFlow flow) => new(flow.Network, flow.Source.Address, flow.Target.Address, flow.Protocol, flow.Port);
    }
}
