using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Measures the loss on the path to a node when the connections to it retransmit. Lives on the event loop.</summary>
internal sealed class LossMonitor(EchoProbes echoes, Func<NodeState> state, EvidenceRecorder recorder, WorkQueues queues) : IAgentPart, ITrafficListener
{
    private const int Pings = 50, MinRetransmissions = 3, MaxRecent = 64;
    private const double SuspectShare = 0.02;

    private static readonly TimeSpan s_pingInterval = TimeSpan.FromMilliseconds(10), s_timeout = TimeSpan.FromSeconds(1), s_pause = TimeSpan.FromSeconds(25);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("loss-probes"));
    private readonly List<PathLoss> _recent = [];
    private (NodeName Peer, bool IsV6)? _suspect;

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        _recent.RemoveAll(loss => (queues.Time.GetUtcNow() - loss.At).Duration() > s_pause);
        var suspects = from record in records
                       where record is { Tcp: not null, Flow.Target.Node: not null } && record.Flow.Target.Node != record.Node
                       group record.Tcp by (Peer: record.Flow.Target.Node!.Value, record.Flow.Target.Address.IsV6) into path
                       let retransmissions = path.Sum(tcp => tcp!.Retransmissions)
                       where retransmissions >= MinRetransmissions && retransmissions > SuspectShare * path.Sum(tcp => tcp!.Segments)
                       where !_recent.Exists(loss => (loss.Peer, loss.IsV6) == path.Key)
                       orderby retransmissions descending
                       select ((NodeName, bool)?)path.Key;
        if ((_suspect = suspects.FirstOrDefault()) is not null && _recent.Count < MaxRecent)
            _queue.Add();
    }

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(MeasureAsync, cancellationToken);

    private static IpAddress? SourceIn(IEnumerable<Cidr>? podCidrs, bool isV6) =>
        podCidrs?.Where(cidr => cidr.IsV6 == isV6 && cidr.Size > 2).Select(cidr => (IpAddress?)GatewayEndpoint.HostSourceOf(cidr)).FirstOrDefault();

    private async ValueTask<WorkResult> MeasureAsync(CancellationToken cancellationToken)
    {
        if (_suspect is not var (peer, isV6) || SourceIn(state().Bridge.Configured?.PodCidrs, isV6) is not { } source
            || SourceIn(state().Tunnels.GetValueOrDefault(peer)?.PodCidrs, isV6) is not { } target)
            return WorkResult.Done;
        try
        {
            var lost = await echoes.CountLostAsync(source, target, Pings, s_pingInterval, s_timeout, cancellationToken);
            _recent.Add(new PathLoss(queues.Time.GetUtcNow(), peer, isV6, Pings, lost));
            recorder.Add(_recent[^1]);
        }
        catch (KernelException)
        {
            // The gateway is missing or being changed, which says nothing about the path.
        }
        return WorkResult.Done;
    }
}
