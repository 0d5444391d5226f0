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
/// drop. Lives on the event loop, except <see cref="Take"/>.
/// </remarks>
internal sealed class DropLog(Func<NodeState> now, TimeProvider time, ILogger<DropLog> log) : IAgentPart
{
    private const int MaxKinds = 300;
    private const int MaxWaiting = 256;

    private static readonly TimeSpan SummaryInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan NameLookupTimeout = TimeSpan.FromSeconds(2);

    private readonly SynchronizationContext _loop = SynchronizationContext.Current
        ?? throw new InvalidOperationException("a log of drops must be created on the event loop that it runs on");

    private readonly Dictionary<Kind, Seen> _seen = [];
    private (PolicyState State, PolicyEvaluator Evaluator)? _evaluator;
    private AddressMap? _addresses;
    private CancellationToken _running;
    private int _suppressed;
    private int _waiting;

    /// <summary>Asks a node which of its pods has an address in a network (null for the default network). Returns null if none has.</summary>
    public Func<NodeName, NetworkName?, IpAddress, CancellationToken, Task<string?>>? PodAt { get; init; }

    public bool BeginsAtOnce => true;

    /// <summary>Accepts a dropped packet, on any thread. Never blocks: if too many packets are queued, this one is discarded.</summary>
    public void Take(PacketIn packet)
    {
        if (Interlocked.Increment(ref _waiting) <= MaxWaiting)
            _loop.Post(_ => Process(packet), null);
        else
            Interlocked.Decrement(ref _waiting);
    }

    private void Process(PacketIn packet)
    {
        Interlocked.Decrement(ref _waiting);
        // For flow records, the agent also gets the packets that are not to be logged.
        if (!now().Policies.LogsDrops || DroppedPacket.Of(packet) is not { } dropped)
            return;
        var kind = new Kind(dropped.Direction, dropped.Vni, dropped.Connection);
        if (_seen.TryGetValue(kind, out var seen))
            seen.More++;
        else if (_seen.Count == MaxKinds)
            _suppressed++;
        else if (DropReason(kind) is { IsAllowed: false } verdict && (verdict.Rule?.LogsDrops ?? verdict.Pod.LogsDrops))
        {
            _seen[kind] = new Seen(verdict.Reason, time.GetTimestamp());
            _ = WriteAsync(kind, verdict.Reason, "", _running);
        }
    }

    /// <summary>Logs the counts of further drops until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _running = cancellationToken;
        while (true)
        {
            await Task.Delay(SummaryInterval / 6, time, cancellationToken);
            foreach (var (kind, seen) in _seen.Where(s => time.GetElapsedTime(s.Value.Since) >= SummaryInterval).ToArray())
            {
                if (seen.More == 0)
                    _seen.Remove(kind);
                else
                    _ = WriteAsync(kind, seen.Reason, More(seen), cancellationToken);
                (seen.More, seen.Since) = (0, time.GetTimestamp());
            }
            if (_suppressed > 0)
                log.LogInformation("{Count} more dropped packets are not logged, because too many different connections were dropped", _suppressed);
            _suppressed = 0;
        }
    }

    private string More(Seen seen) =>
        string.Create(CultureInfo.InvariantCulture, $" ({seen.More} more in {time.GetElapsedTime(seen.Since).TotalSeconds:0} s)");

    private async Task WriteAsync(Kind kind, string reason, string more, CancellationToken cancellationToken)
    {
        var source = await NameOfAsync(kind.Connection.Source, kind.Network, cancellationToken);
        var destination = await NameOfAsync(kind.Connection.Target, kind.Network, cancellationToken);
        log.LogInformation("dropped {Service} from {Source} to {Destination}, {Direction}: {Reason}{Repeats}",
            kind.Connection.Service, source, destination, Names.Of(kind.Direction), reason, more);
    }

    /// <summary>Why the packet was dropped; null if the pod is unknown or no longer known.</summary>
    private PolicyVerdict? DropReason(Kind kind)
    {
        var state = now();
        var own = kind.Direction == PolicyDirection.Egress ? kind.Connection.Source : kind.Connection.Target;
        if (FindLocalPod(own, kind.Network) is not { } pod
            || state.Policies.Pods.GetValueOrDefault(PodPolicies.KeyOf(pod.Namespace, pod.Name, NetworkOf(kind.Network))) is not { } policies)
            return null;
        // An evaluator caches the sets that it has indexed.
        if (_evaluator is not { } evaluator || !ReferenceEquals(evaluator.State, state.Policies))
            _evaluator = evaluator = (state.Policies, new PolicyEvaluator(state.Policies));
        return new ServiceEvaluator(evaluator.Evaluator, state.Bridge.Configured).Evaluate(policies, kind.Direction, kind.Connection);
    }

    private async Task<string> NameOfAsync(IpAddress address, uint vni, CancellationToken cancellationToken)
    {
        if (FindLocalPod(address, vni) is { } pod)
            return $"pod {pod}";
        var (state, network) = (now(), NetworkOf(vni));
        _addresses = AddressMap.Of(state, _addresses);
        if (_addresses.Find(network, address) is not { Node: { } node } end)
            return $"{address}";
        return end.Kind == TrafficEndKind.Node ? $"{end}"
            : node != state.Agent?.Node && await AskAsync(node, network, address, cancellationToken) is { } other
                ? $"pod {other}" : $"{address} on node {node}";
    }

    private async Task<string?> AskAsync(NodeName node, NetworkName? network, IpAddress address, CancellationToken cancellationToken)
    {
        if (PodAt is null)
            return null;
        using var timeout = new CancellationTokenSource(NameLookupTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await PodAt(node, network, address, either.Token);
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
        return now().Ports.Values
            .Where(p => p.Request is { } request && request.Virtual?.Network == network && p.Addresses.Any(a => a.Address == address))
            .MaxBy(p => p.IsWanted)?.Request!.Pod;
    }

    /// <summary>Null: the default network.</summary>
    private NetworkName? NetworkOf(uint vni)
    {
        foreach (var network in now().Networks.Values)
        {
            if (network.Vni.Value == vni)
                return network.Network;
        }
        return null;
    }

    private readonly record struct Kind(PolicyDirection Direction, uint Network, ConnectionTuple Connection);

    private sealed class Seen(string reason, long since)
    {
        public string Reason => reason;

        /// <summary>When this key was last logged.</summary>
        public long Since { get; set; } = since;

        public int More { get; set; }
    }
}
