using Fabric.Messages;
using Fabric.Ovs.Unixctl;
using Fabric.Services;

namespace Fabric.FlowRecords.Agent;

/// <summary>
/// Counts the connections of the userspace datapath by comparing conntrack dumps, because that datapath has neither events nor counters. One thread at a time.
/// </summary>
/// <param name="runDirectory">The directory of ovs-vswitchd's control socket.</param>
internal sealed class UserspaceConnections(ConnectionSums sums, OutcomeHints hints, string runDirectory, TimeProvider time)
{
    /// <summary>The timeouts of UDP and ICMP entries with and without a reply. Nothing else tells them apart.</summary>
    private const int RepliedSeconds = 30, UnrepliedSeconds = 60;

    /// <summary>Up to this age, an unreplied entry's remaining timeout exceeds that of a replied one. Dumps must be at most this far apart.</summary>
    private static readonly TimeSpan s_maxDecidableAge = TimeSpan.FromSeconds(28);

    /// <summary>How long Open vSwitch keeps a closed connection. Dumps at longer intervals miss some connections.</summary>
    private static readonly TimeSpan s_closedEntryLifetime = TimeSpan.FromSeconds(PortReuse.ClosedSeconds);

    private readonly PendingAttempts _attempts = new(sums, hints);
    private readonly PortReuse _reuse = new(time);
    private HashSet<long> _previousIds = [];
    private long? _dumpedAt;

    /// <summary>The part of the time since the last dump that has been recorded as a gap.</summary>
    private TimeSpan _gap;

    /// <summary>From the last dump to this one, by the monotonic clock.</summary>
    private TimeSpan _interval;

    /// <param name="isBaseline">True if the agent's previous run has counted these connections.</param>
    /// <returns>False if there are too many to list.</returns>
    /// <exception cref="UnixctlException">ovs-vswitchd does not answer.</exception>
    public async Task<bool> DumpAsync(string datapathType, bool isBaseline, CancellationToken cancellationToken)
    {
        var (now, timestamp) = (time.GetUtcNow(), time.GetTimestamp());
        _interval = time.GetElapsedTime(_dumpedAt ?? timestamp, timestamp);
        var missed = _interval - s_closedEntryLifetime - _gap;
        if (missed > TimeSpan.Zero)
        {
            sums.RecordLoss(TrafficLossKind.Gap, (long)Math.Ceiling(missed.TotalSeconds), now - s_closedEntryLifetime - missed);
            _gap += missed;
        }
        var vswitchd = UnixctlClient.Find(runDirectory);
        var count = await ConntrackDump.CountAsync(vswitchd, datapathType, cancellationToken);
        if (count > ConntrackDump.MaxUserspaceEntries)
            return false;
        var present = new HashSet<long>(count ?? 0);
        _reuse.BeginDump();
        if (count != 0)
        {
            await foreach (var entry in ConntrackDump.ReadDetailsAsync(vswitchd, datapathType, cancellationToken))
                Count(entry, present, isBaseline, now);
        }
        _attempts.EndDump();
        if (_reuse.EndDump() && !isBaseline)
            sums.RecordLoss(TrafficLossKind.Events, 1, now - _interval, TrafficLossCause.PortReuse);
        (_previousIds, _dumpedAt, _gap) = (present, timestamp, TimeSpan.Zero);
        return true;
    }

    private void Count(TrackedEntry entry, HashSet<long> present, bool isBaseline, DateTimeOffset now)
    {
        var c = entry.Connection;
        if (c.Zone is 0 or ServiceLayout.MasqueradeZone)
            return;
        var (source, requested, target) = (IpAddress.From(c.Source), IpAddress.From(c.Target), IpAddress.From(entry.Responder));
        if (hints.Probes.Includes(source, c.Protocol, entry.SourcePort, target, entry.ResponderPort))
            return;
        var id = (long)HashCode.Combine(c.Zone, c.Protocol, source, requested) << 32 | (long)entry.SourcePort << 16 | c.TargetPort;
        var isNew = present.Add(id) && !_previousIds.Contains(id) && !isBaseline;
        // Without counters, a long-lived UDP flow is visible only as an open connection.
        var isOpen = entry.State == "ESTABLISHED" || c.Protocol == PortRange.Udp;
        var key = new ConnectionKey((ushort)c.Zone, c.Protocol, source, target, entry.ResponderPort)
        {
            OriginalTarget = requested != target || c.TargetPort != entry.ResponderPort ? (requested, c.TargetPort) : null,
            Mark = entry.Mark,
        };
        isNew |= _reuse.Observe(id, key, entry, isNew);
        if (isNew || isOpen || entry.Handshake == TcpHandshake.Pending)
            hints.Connections.Add(key, entry.SourcePort);
        if (isNew || isOpen)
            sums.Add(key, new TrafficCounts(isNew ? 1 : 0, isOpen ? 1 : 0), now);
        // The time that an unreplied datagram's entry has left gives its age, which matters after a late dump. The time is rounded to seconds.
        var isUnreplied = c.Protocol is not (PortRange.Tcp or PortRange.Sctp) && entry.TimeoutSeconds > RepliedSeconds;
        var age = TimeSpan.FromSeconds(isUnreplied ? Math.Max(0, UnrepliedSeconds - 1 - (long)entry.TimeoutSeconds) : 0);
        if (isNew && (c.Protocol == PortRange.Tcp || _interval <= s_maxDecidableAge))
            _attempts.Begin((ulong)id, 1, now - age);
        RecordOutcome((ulong)id, key, entry, isBaseline, now);
    }

    private void RecordOutcome(ulong id, in ConnectionKey key, in TrackedEntry entry, bool isBaseline, DateTimeOffset now)
    {
        // This datapath does not follow SCTP's handshake.
        var isRecentDatagram = key.Protocol is not (PortRange.Tcp or PortRange.Sctp) && now - _attempts.StartOf(id) < s_maxDecidableAge;
        var isWaiting = entry.Handshake is TcpHandshake.Pending or TcpHandshake.Reset || isRecentDatagram && entry.TimeoutSeconds > RepliedSeconds;
        if (isWaiting && isBaseline)
            _attempts.Skip(id);
        else if (isWaiting)
            _attempts.OnUnreplied(id, key, entry.SourcePort, entry.Handshake == TcpHandshake.Reset, now);
        else if (entry.Handshake == TcpHandshake.Accepted || isRecentDatagram)
            _attempts.OnReplied(id, key, now);
    }
}
