using System.Threading.Channels;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy.Agent;

namespace Fabric.FlowRecords.Agent;

/// <summary>Collects the facts about a connection attempt that its conntrack entry lacks: ICMP errors, and NAT by the host.</summary>
/// <remarks><see cref="Enqueue"/> may be called on any thread, the rest on one at a time.</remarks>
internal sealed class OutcomeHints
{
    private const int EthernetBytes = 14, V6HeaderBytes = 40, MaxQueued = 4096, Capacity = 16_384;
    private const byte ProtocolUnreachable = 2, PortUnreachable = 3, FragmentationNeeded = 4, PortUnreachableV6 = 4;

    /// <summary>Longer than the interval between two conntrack dumps.</summary>
    private static readonly TimeSpan s_retention = TimeSpan.FromSeconds(70);

    private readonly Channel<(int Attempt, TrafficOutcome Outcome)> _queue = Channel.CreateBounded<(int, TrafficOutcome)>(MaxQueued);
    private readonly RecentMap<TrafficOutcome?> _errors = new(Capacity, s_retention);
    private readonly RecentMap<bool> _translated = new(Capacity, s_retention);

    /// <summary>False while the host's conntrack events are off or sampled.</summary>
    public bool SeesAllTranslations { get; set; }

    public void Enqueue(PacketIn packet)
    {
        if (packet.Table != (byte)PipelineTable.Commit)
            return;
        var (connection, sourcePort) = DroppedPacket.ConnectionOf(packet);
        if (OutcomeOf(packet.Frame.Span, connection.Source.IsV6) is { } outcome)
            _queue.Writer.TryWrite((IdOf(connection.Protocol, connection.Source, sourcePort, connection.Target, connection.Port), outcome));
    }

    public void ProcessQueue(DateTimeOffset now)
    {
        _errors.Expire(now);
        _translated.Expire(now);
        while (_queue.Reader.TryRead(out var error))
            _errors.Set(error.Attempt, error.Outcome);
    }

    public void OnConnectionCreated(in ConnectionKey key, ushort sourcePort)
    {
        if (key is { Zone: 0, OriginalTarget: var (address, port) })
            _translated.Set(IdOf(key.Protocol, key.Source, sourcePort, address, port), true);
    }

    /// <summary>The attempt's ICMP error, if any. For an endpoint outside the pod network, the bridge sees it only with the Service's address.</summary>
    public TrafficOutcome? ErrorOf(in ConnectionKey key, ushort sourcePort) => _errors.Get(IdOf(key.Protocol, key.Source, sourcePort, key.Target, key.Port))
        ?? (key.OriginalTarget is var (address, port) ? _errors.Get(IdOf(key.Protocol, key.Source, sourcePort, address, port)) : null);

    /// <summary>Whether kube-proxy translated this connection after it left the bridge; null if that is not known.</summary>
    public bool? IsTranslated(in ConnectionKey key, ushort sourcePort) => _translated.Get(IdOf(key.Protocol, key.Source, sourcePort, key.Target, key.Port))
        ? true
        : SeesAllTranslations && _translated.IsComplete ? false : null;

    /// <summary>A hash that identifies an attempt. The source port is ignored for protocols without ports.</summary>
    private static int IdOf(byte protocol, IpAddress source, ushort sourcePort, IpAddress target, ushort port) =>
        HashCode.Combine(protocol, source, port == 0 ? 0 : sourcePort, target, port);

    private static TrafficOutcome? OutcomeOf(ReadOnlySpan<byte> frame, bool isV6)
    {
        if (frame.Length <= EthernetBytes)
            return null;
        var code = EthernetBytes + (isV6 ? V6HeaderBytes : (frame[EthernetBytes] & 0xf) * 4) + 1;
        return code >= frame.Length ? null : (isV6, frame[code]) switch
        {
            (false, FragmentationNeeded) => null,
            (false, ProtocolUnreachable or PortUnreachable) or (true, PortUnreachableV6) => TrafficOutcome.Refused,
            _ => TrafficOutcome.Unreachable,
        };
    }
}
