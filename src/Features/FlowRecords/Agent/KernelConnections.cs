using System.Numerics;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.FlowRecords.Agent;

/// <summary>
/// Counts the connections in the kernel's conntrack table: those of the kernel datapath, the host's own, and those that it translates. One thread at a time.
/// </summary>
/// <remarks>
/// Each new connection is counted from its event, however short it is. Packets and bytes come from dumps and from the destroy event, each of which adds
/// the increase since the last dump. The methods throw <see cref="SystemCallException"/> or <see cref="NetlinkException"/> on kernel errors.
/// </remarks>
/// <param name="maxEvents">The limit of conntrack events per second. Above it, the kernel delivers a random sample, which is scaled up.</param>
internal sealed class KernelConnections(ConnectionSums sums, OutcomeHints hints, Sysctl settings, int maxEvents, TimeProvider time) : IDisposable
{
    /// <summary>The limit of connections with tracked counters; about 5 MB. Further connections get their packets and bytes when they end.</summary>
    private const int MaxTracked = 65_536;

    private const string EventsSetting = "net/netfilter/nf_conntrack_events";

    private readonly Dictionary<ulong, (TrafficCounts Counts, int DumpNumber)> _tracked = [];
    private readonly PendingAttempts _attempts = new(sums, hints);
    private readonly HostDirection _direction = new(HostDirection.ReadPorts, time);
    private ConntrackEvents? _events;
    private HostConnections? _table;
    private DateTimeOffset _now;
    private int _dumpNumber;
    private uint _dropped;
    private (long Since, long Events) _rate;

    /// <summary>The sampling rate: 1 in this many events is read.</summary>
    public uint Sampling { get; private set; } = 1;

    /// <summary>False if the host has turned conntrack events off. Dumps then count the connections, and miss the shortest.</summary>
    public bool HasEvents { get; private set; } = true;

    public HostTraffic Host { get; set; } = HostTraffic.None;

    /// <returns>The number of events.</returns>
    public int ReadEvents()
    {
        if (_events is null)
            (_events, _rate) = (ConntrackEvents.Open(), (time.GetTimestamp(), 0));
        _now = time.GetUtcNow();
        hints.SeesAllTranslations = HasEvents && Sampling == 1;
        var count = _events.Read(OnCreated, OnDestroyed, max: 200_000);
        var dropped = count == 0 ? 0 : _events.Dropped - _dropped;
        _dropped += dropped;
        if (dropped > 0)
            sums.RecordLoss(TrafficLossKind.Events, dropped);
        if (Sampling > 1 && count > 0)
            sums.RecordLoss(TrafficLossKind.Sampled, Sampling);
        AdjustSampling(_events, count + dropped);
        return count;
    }

    /// <param name="isBaseline">True if an earlier agent has counted these connections so far.</param>
    public void Dump(bool isBaseline)
    {
        _table ??= HostConnections.Open();
        (_now, _dumpNumber) = (time.GetUtcNow(), _dumpNumber + 1);
        _table.List(report => OnDumped(report, isBaseline));
        _attempts.EndDump();
        // The dump has loaded the kernel module, which provides the sysctl.
        HasEvents = settings.Exists(EventsSetting) && settings.Read(EventsSetting) != "0";
        // The event of a connection that ended during the last dump has been read by now.
        foreach (var (id, tracked) in _tracked)
        {
            if (tracked.DumpNumber < _dumpNumber - 1)
                _tracked.Remove(id);
        }
    }

    public void Dispose()
    {
        _events?.Dispose();
        _table?.Dispose();
    }

    /// <summary>The smallest power of two that brings a rate below the limit.</summary>
    internal static uint SamplingFor(double eventsPerSecond, int limit) =>
        BitOperations.RoundUpToPowerOf2((uint)Math.Max(1, Math.Ceiling(eventsPerSecond / limit)));

    private void AdjustSampling(ConntrackEvents events, long count)
    {
        _rate.Events += count * Sampling;
        var seconds = time.GetElapsedTime(_rate.Since).TotalSeconds;
        if (seconds < 1)
            return;
        var desired = SamplingFor(_rate.Events / seconds, maxEvents);
        _rate = (time.GetTimestamp(), 0);
        if (desired != Sampling)
            events.Sample(Sampling = desired);
    }

    private void OnCreated(ConntrackReport report)
    {
        var key = Parse(report);
        if (IsProbe(key, report))
            return;
        if (report.IsEstablished)
            Orient(ref report, ref key);
        if (key is { Zone: 0, OriginalTarget: null } && sums.LeavesPodNetwork(key))
            hints.OnForwarded(key, report.Entry.Original.SourcePort);
        if (!IsRecorded(key))
            return;
        sums.Add(key, new TrafficCounts(Sampling), _now);
        hints.OnConnectionCreated(key, report.Entry.Original.SourcePort);
        // Conntrack also creates entries for connections that it picks up mid-stream. These are not new attempts.
        if (!report.IsEstablished)
            _attempts.Begin(IdOf(report), Sampling, _now);
    }

    private void OnDestroyed(ConntrackReport report)
    {
        if (KeyOf(report) is not { } key)
            return;
        var wasBackwards = Orient(ref report, ref key);
        if (IsAnswered(report))
            _attempts.OnReplied(IdOf(report), key, _now);
        else if (!report.IsEstablished && !wasBackwards)
            _attempts.OnDestroyed(IdOf(report), key, report.Entry.Original.SourcePort, IsReset(report), Sampling, _now);
        _tracked.Remove(IdOf(report), out var lastDump);
        if (CountsOf(report).IncreaseSince(lastDump.Counts) is { TotalPackets: > 0 } rest)
            sums.Add(key, new TrafficCounts(
                0, 0, rest.Packets * Sampling, rest.Bytes * Sampling, rest.ReplyPackets * Sampling, rest.ReplyBytes * Sampling), _now);
    }

    private void OnDumped(ConntrackReport report, bool isBaseline)
    {
        var key = Parse(report);
        if (IsProbe(key, report))
            return;
        var wasBackwards = Orient(ref report, ref key);
        if (report.IsHalfOpen && key.Zone == 0 && sums.LeavesPodNetwork(key))
            hints.Errors.Add(new NetworkError(NetworkErrorKind.ReplyLost, key.Source, _now, _now, 1) { Peer = key.Target, Port = key.Port });
        if (!IsRecorded(key))
            return;
        var (id, counts) = (IdOf(report), new TrafficCounts(0, report.IsEstablished ? 1 : 0));
        if (report.IsEstablished || !report.HasReply || !HasEvents)
            hints.Connections.Add(key, report.Entry.Original.SourcePort);
        // Closed connections may use only half of the capacity, to leave space for long-lived ones.
        if (_tracked.TryGetValue(id, out var lastDump) || _tracked.Count < (report.IsEstablished ? MaxTracked : MaxTracked / 2))
        {
            var isNew = lastDump.DumpNumber == 0 && !HasEvents;
            if (isNew && !isBaseline)
                _attempts.Begin(id, 1, _now);
            _tracked[id] = (CountsOf(report), _dumpNumber);
            if (!isBaseline)
                counts = CountsOf(report).IncreaseSince(lastDump.Counts) with { Connections = isNew ? 1 : 0, Open = counts.Open };
        }
        if (IsAnswered(report))
            _attempts.OnReplied(id, key, _now);
        else if (isBaseline)
            _attempts.Skip(id);
        else if (!report.IsEstablished && !wasBackwards)
            _attempts.OnUnreplied(id, key, report.Entry.Original.SourcePort, IsReset(report), _now);
        // Even an idle host entry identifies which of the bridge's entries are for a Service.
        if (counts != default || key is { Zone: 0, OriginalTarget: not null })
            sums.Add(key, counts, _now);
    }

    /// <returns>Null for a connection that is recorded from another entry, or not at all.</returns>
    private ConnectionKey? KeyOf(ConntrackReport report) => Parse(report) is var key && IsRecorded(key) && !IsProbe(key, report) ? key : null;

    private bool IsProbe(in ConnectionKey key, in ConntrackReport report) => hints.Probes.Includes(key, report.Entry.Original.SourcePort);

    /// <returns>Whether the entry was backwards. One whose first packet was a SYN is not.</returns>
    private bool Orient(ref ConntrackReport report, ref ConnectionKey key)
    {
        if (!_direction.IsBackwards(key, report.Entry.Original.SourcePort, Host) || _attempts.StartOf(IdOf(report)) is not null)
            return false;
        report = HostDirection.Reverse(report);
        key = Parse(report);
        return true;
    }

    private bool IsRecorded(in ConnectionKey key) =>
        key.Zone == 0 ? key.OriginalTarget is not null || Host.Includes(key) : key.Zone != ServiceLayout.MasqueradeZone;

    private static ConnectionKey Parse(ConntrackReport report)
    {
        var (zone, protocol, original, reply) = report.Entry;
        var isTranslated = !original.Destination.Equals(reply.Source) || original.DestinationPort != reply.SourcePort;
        return new ConnectionKey(zone, protocol, IpAddress.From(original.Source), IpAddress.From(reply.Source), reply.SourcePort)
        {
            OriginalTarget = isTranslated ? (IpAddress.From(original.Destination), original.DestinationPort) : null,
            TranslatedSource = original.Source.Equals(reply.Destination) ? null : IpAddress.From(reply.Destination),
            Mark = zone == 0 ? 0 : report.Mark,
        };
    }

    /// <summary>Whether the server answered. SCTP needs the ASSURED flag, because conntrack counts an abort as a reply.</summary>
    /// <remarks>The host sees a reply before it routes it to the client, so there only the client's acknowledgement proves that it arrived.</remarks>
    private static bool IsAnswered(in ConntrackReport report) =>
        report.Entry.Protocol == PortRange.Sctp ? report.IsAssured : report.HasReply && !(report.IsHalfOpen && report.Entry.Zone == 0);

    private static bool IsReset(in ConntrackReport report) => report.Replied.Packets > 0 && !report.IsHalfOpen;

    private static ulong IdOf(ConntrackReport report) =>
        (ulong)report.Id << 32 | (ulong)report.Entry.Original.SourcePort << 16 | report.Entry.Original.DestinationPort;

    private static TrafficCounts CountsOf(ConntrackReport report) =>
        new(0, 0, report.Sent.Packets, report.Sent.Bytes, report.Replied.Packets, report.Replied.Bytes);
}
