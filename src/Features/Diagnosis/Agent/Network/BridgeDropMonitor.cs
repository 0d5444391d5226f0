using System.Collections.Concurrent;
using Fabric.Agent.Base;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Diagnosis.Agent;

/// <summary>Records the pods' packets that the bridge can't carry, from the copies that <see cref="BridgeDropFlows"/> make. Lives on the event loop.</summary>
internal sealed class BridgeDropMonitor(OvsSwitch ovs, Func<NodeState> state, EvidenceRecorder recorder, TimeProvider time) : IAgentPart, ITrafficListener
{
    private const int MaxQueued = 512;
    private const byte Igmp = 2;

    private readonly ConcurrentQueue<(uint Port, bool IsSpoofed, IpPacket Packet, DateTimeOffset At)> _copies = [];
    private readonly NetworkErrorLog _drops = new();

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses) => Flush(isQuery: false);

    public void Flush(bool isQuery)
    {
        while (_copies.TryDequeue(out var copy))
        {
            var (packet, pod) = (copy.Packet, state().Ports.Values.FirstOrDefault(port => port.Stage == PortStage.Ready && port.OfPort?.Value == copy.Port));
            if (pod?.Addresses.Select(own => own.Address).ToList() is not [var first, ..] addresses)
                continue;
            // SpoofGuard also drops what a pod sends to a group from its link-local address, or before DHCP has given it one.
            var isForeign = copy.IsSpoofed && !packet.IsToGroup;
            if (isForeign && (addresses.Contains(packet.Source) || packet.Source.ToIPAddress().IsIPv6LinkLocal))
                continue;
            _drops.Add(new NetworkError(isForeign ? NetworkErrorKind.ForeignSource : NetworkErrorKind.Multicast, first, copy.At, copy.At, 1)
            {
                Peer = packet.Destination, Protocol = packet.Protocol, Port = isForeign ? (ushort)0 : packet.DestinationPort,
                Sender = isForeign ? packet.Source : null,
            });
        }
        recorder.Add(_drops.TakeDue(time.GetUtcNow(), isQuery));
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        ovs.PacketReceived += Enqueue;
        try
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
        }
        finally
        {
            ovs.PacketReceived -= Enqueue;
        }
    }

    /// <summary>Called on any thread.</summary>
    private void Enqueue(PacketIn copy)
    {
        var isSpoofed = copy.Table == (byte)PipelineTable.SpoofGuard;
        var isDrop = isSpoofed || copy.Table == (byte)PipelineTable.ArpNdResponder;
        if (isDrop && _copies.Count < MaxQueued && IpPacket.OfFrame(copy.Frame) is { Protocol: not Igmp } packet)
            _copies.Enqueue(((uint)(copy.Metadata.Find(OxmField.InPort)?.Value ?? 0), isSpoofed, packet, time.GetUtcNow()));
    }
}
