using System.Threading.Channels;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.FlowRecords.Agent;

/// <summary>Collects the facts about a connection attempt that its conntrack entry lacks: ICMP errors, and NAT by the host.</summary>
/// <remarks><see cref="Enqueue"/> may be called on any thread, the rest on one at a time.</remarks>
internal sealed class OutcomeHints
{
    private const int MaxQueued = 4096, Capacity = 16_384;

    /// <summary>Longer than the interval between two conntrack dumps.</summary>
    private static readonly TimeSpan s_retention = TimeSpan.FromSeconds(70);

    private readonly Channel<IcmpError> _queue = Channel.CreateBounded<IcmpError>(MaxQueued);
    private readonly RecentMap<TrafficOutcome?> _errors = new(Capacity, s_retention);
    private readonly RecentMap<bool> _translated = new(Capacity, s_retention);
    private readonly RecentMap<IpAddress?> _forwarded = new(Capacity, s_retention);

    public ProbeTraffic Probes { get; init; } = new(TimeProvider.System);

    public ConnectionIndex Connections { get; } = new();

    /// <summary>Gets the senders of ICMP errors.</summary>
    public NetworkErrorLog Errors { get; } = new();

    /// <summary>False while the host's conntrack events are off or sampled.</summary>
    public bool SeesAllTranslations { get; set; }

    public void Enqueue(PacketIn packet)
    {
        if (packet.Table == (byte)PipelineTable.Commit && IcmpError.Of(packet) is { } error)
            _queue.Writer.TryWrite(error);
    }

    public void ProcessQueue(DateTimeOffset now)
    {
        _errors.Expire(now);
        _translated.Expire(now);
        _forwarded.Expire(now);
        while (_queue.Reader.TryRead(out var error))
        {
            var (source, target, protocol, port) = error.Connection;
            _errors.Set(IdOf(protocol, source, error.SourcePort, target, port), error.Outcome);
            // That is how a host says that it has no such UDP port.
            if (error.Kind != NetworkErrorKind.IcmpPortUnreachable || protocol != PortRange.Udp || error.Sender != target)
                Errors.Add(new NetworkError(error.Kind, source, now, now, 1) { Peer = target, Port = port, Sender = error.Sender });
        }
    }

    public void OnConnectionCreated(in ConnectionKey key, ushort sourcePort)
    {
        Connections.Add(key, sourcePort);
        if (key is { Zone: 0, OriginalTarget: var (address, port) })
            _translated.Set(IdOf(key.Protocol, key.Source, sourcePort, address, port), true);
    }

    /// <summary>The host's conntrack confirms an entry only once the first packet has passed all its chains.</summary>
    public void OnForwarded(in ConnectionKey key, ushort sourcePort) =>
        _forwarded.Set(IdOf(key.Protocol, key.Source, sourcePort, key.Target, key.Port), key.TranslatedSource ?? key.Source);

    /// <summary>Notes whether the host sent on a pod's unanswered attempt to an address outside the pod network.</summary>
    public void OnUnansweredOutside(in ConnectionKey key, ushort sourcePort, DateTimeOffset began)
    {
        var sentAs = key.Zone == 0 ? key.TranslatedSource ?? key.Source : _forwarded.Get(IdOf(key.Protocol, key.Source, sourcePort, key.Target, key.Port));
        if (key.Port > 0 && (sentAs is not null || SeesAllTranslations && _forwarded.IsComplete))
        {
            var kind = sentAs is null ? NetworkErrorKind.NotForwarded : NetworkErrorKind.Forwarded;
            Errors.Add(new NetworkError(kind, key.Source, began, began, 1) { Peer = key.Target, Port = key.Port, Sender = sentAs });
        }
    }

    /// <summary>The attempt's ICMP error, if any. For an endpoint outside the pod network, the bridge sees it only with the Service's address.</summary>
    public TrafficOutcome? ErrorOf(in ConnectionKey key, ushort sourcePort) => _errors.Get(IdOf(key.Protocol, key.Source, sourcePort, key.Target, key.Port))
        ?? (key.OriginalTarget is var (address, port) ? _errors.Get(IdOf(key.Protocol, key.Source, sourcePort, address, port)) : null);

    /// <summary>Whether the host translated this connection after it left the bridge; null if that is not known.</summary>
    public bool? IsTranslated(in ConnectionKey key, ushort sourcePort) => _translated.Get(IdOf(key.Protocol, key.Source, sourcePort, key.Target, key.Port))
        ? true
        : SeesAllTranslations && _translated.IsComplete ? false : null;

    /// <summary>A hash that identifies an attempt. The source port is ignored for protocols without ports.</summary>
    private static int IdOf(byte protocol, IpAddress source, ushort sourcePort, IpAddress target, ushort port) =>
        HashCode.Combine(protocol, source, port == 0 ? 0 : sourcePort, target, port);
}
