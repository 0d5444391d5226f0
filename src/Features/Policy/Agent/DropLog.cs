using System.Globalization;
using Fabric.Agent.Base;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

/// <summary>
/// Logs the packets that policies drop, with pod and node names: the first packet of each key immediately, then a count once a minute. Packets with one key
/// have the same source, destination and port.
/// </summary>
/// <remarks>
/// During a flood, the pipeline's meter limits the packets that arrive here, and the number of logged keys is capped. Only the flow counters count every
/// drop. Lives on the event loop, except <see cref="Enqueue"/>.
/// </remarks>
internal sealed class DropLog(Func<NodeState> getState, TimeProvider time, ILogger<DropLog> log) : IAgentPart
{
    private const int MaxKeys = 300;
    private const int MaxQueued = 256;

    private static readonly TimeSpan SummaryInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan NameLookupTimeout = TimeSpan.FromSeconds(2);

    private readonly SynchronizationContext _loop = SynchronizationContext.Current
        ?? throw new InvalidOperationException("the drop log must be created on the event loop that it runs on");

    private readonly Dictionary<DropKey, LoggedDrop> _logged = [];
    private (PolicyState State, PolicyEvaluator Evaluator)? _evaluator;
    private AddressMap? _addresses;
    private CancellationToken _stoppingToken;
    private int _suppressed;
    private int _queued;

    /// <summary>Asks a node which of its pods has an address in a network (null for the default network). Returns null if none has.</summary>
    public Func<NodeName, NetworkName?, IpAddress, CancellationToken, Task<string?>>? FindRemotePod { get; init; }

    public bool StartsBeforeRecovery => true;

    /// <summary>Accepts a dropped packet, on any thread. Never blocks: if too many packets are queued, this one is discarded.</summary>
    public void Enqueue(PacketIn packet)
    {
        if (Interlocked.Increment(ref _queued) <= MaxQueued)
            _loop.Post(_ => Process(packet), null);
        else
            Interlocked.Decrement(ref _queued);
    }

    private void Process(PacketIn packet)
    {
        Interlocked.Decrement(ref _queued);
        // For flow records, the agent also gets the packets that are not to be logged.
        if (!getState().Policies.LogsDrops || DroppedPacket.Of(packet) is not { } dropped)
            return;
        var key = new DropKey(dropped.Direction, dropped.Vni, dropped.Connection);
        if (_logged.TryGetValue(key, out var logged))
            logged.Repeats++;
        else if (_logged.Count == MaxKeys)
            _suppressed++;
        else if (DropReason(key) is { IsAllowed: false } verdict && (verdict.Rule?.LogsDrops ?? verdict.Pod.LogsDrops))
        {
            _logged[key] = new LoggedDrop(verdict.Reason, time.GetTimestamp());
            _ = WriteAsync(key, verdict.Reason, "", _stoppingToken);
        }
    }

    /// <summary>Logs the counts of further drops until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _stoppingToken = cancellationToken;
        while (true)
        {
            await Task.Delay(SummaryInterval / 6, time, cancellationToken);
            foreach (var (key, logged) in _logged.Where(s => time.GetElapsedTime(s.Value.Since) >= SummaryInterval).ToArray())
            {
                if (logged.Repeats == 0)
                    _logged.Remove(key);
                else
                    _ = WriteAsync(key, logged.Reason, DescribeRepeats(logged), cancellationToken);
                (logged.Repeats, logged.Since) = (0, time.GetTimestamp());
            }
            if (_suppressed > 0)
                log.LogInformation("{Count} more dropped packets are not logged, because too many different connections were dropped", _suppressed);
            _suppressed = 0;
        }
    }

    private string DescribeRepeats(LoggedDrop logged) =>
        string.Create(CultureInfo.InvariantCulture, $" ({logged.Repeats} more in {time.GetElapsedTime(logged.Since).TotalSeconds:0} s)");

    private async Task WriteAsync(DropKey key, string reason, string repeats, CancellationToken cancellationToken)
    {
        var source = await NameOfAsync(key.Connection.Source, key.Network, cancellationToken);
        var destination = await NameOfAsync(key.Connection.Target, key.Network, cancellationToken);
        log.LogInformation("dropped {Service} from {Source} to {Destination}, {Direction}: {Reason}{Repeats}",
            key.Connection.Service, source, destination, EnumNames.Of(key.Direction), reason, repeats);
    }

    /// <summary>Why the packet was dropped; null if the pod is unknown or no longer known.</summary>
    private PolicyVerdict? DropReason(DropKey key)
    {
        var state = getState();
        var localAddress = key.Direction == PolicyDirection.Egress ? key.Connection.Source : key.Connection.Target;
        if (FindLocalPod(localAddress, key.Network) is not { } pod || state.Policies.PoliciesOf(pod, NetworkOf(key.Network)) is not { } policies)
            return null;
        // An evaluator caches the address sets that it has indexed.
        if (_evaluator is not { } evaluator || !ReferenceEquals(evaluator.State, state.Policies))
            _evaluator = evaluator = (state.Policies, new PolicyEvaluator(state.Policies));
        return evaluator.Evaluator.Evaluate(policies, key.Direction, key.Connection);
    }

    private async Task<string> NameOfAsync(IpAddress address, uint vni, CancellationToken cancellationToken)
    {
        if (FindLocalPod(address, vni) is { } pod)
            return $"pod {pod}";
        var (state, network) = (getState(), NetworkOf(vni));
        _addresses = AddressMap.Of(state, _addresses);
        if (_addresses.Find(network, address) is not { Node: { } node } end)
            return $"{address}";
        return end.Kind == TrafficEndKind.Node ? $"{end}"
            : node != state.Agent?.Node && await QueryPodNameAsync(node, network, address, cancellationToken) is { } other
                ? $"pod {other}" : $"{address} on node {node}";
    }

    private async Task<string?> QueryPodNameAsync(NodeName node, NetworkName? network, IpAddress address, CancellationToken cancellationToken)
    {
        if (FindRemotePod is null)
            return null;
        using var timeout = new CancellationTokenSource(NameLookupTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await FindRemotePod(node, network, address, linked.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The address alone is good enough.
            return null;
        }
    }

    private PodRef? FindLocalPod(IpAddress address, uint vni)
    {
        var network = NetworkOf(vni);
        // A port that is being removed may have had the address before.
        return getState().Ports.Values
            .Where(p => p.Request is { } request && request.Virtual?.Network == network && p.Addresses.Any(a => a.Address == address))
            .MaxBy(p => p.IsDesired)?.Request!.Pod;
    }

    /// <summary>The virtual network with this VNI; null for the default network.</summary>
    private NetworkName? NetworkOf(uint vni)
    {
        foreach (var network in getState().Networks.Values)
        {
            if (network.Vni.Value == vni)
                return network.Network;
        }
        return null;
    }

    private readonly record struct DropKey(PolicyDirection Direction, uint Network, ConnectionTuple Connection);

    private sealed class LoggedDrop(string reason, long since)
    {
        public string Reason => reason;

        /// <summary>When this key was last logged.</summary>
        public long Since { get; set; } = since;

        public int Repeats { get; set; }
    }
}
