using Fabric.Linux.Sockets;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Turns one namespace's sockets into observations, so that each failure and each segment counts once. One thread at a time.</summary>
/// <param name="zoneOf">The conntrack zone of one of the namespace's addresses; null if Fabric does not record its connections.</param>
internal sealed class SocketTracker(SocketObservations observations, Func<IpAddress, ushort?> zoneOf)
{
    /// <summary>The limit of tracked healthy connections in a namespace. As many again may have a symptom.</summary>
    private const int MaxTracked = 1024;

    private static readonly TimeSpan s_maxAge = TimeSpan.FromMinutes(2);

    /// <summary>The kernel counts a reset at once, but reports the closed socket from a work queue, which a busy node runs late.</summary>
    private static readonly TimeSpan s_maxEventDelay = TimeSpan.FromSeconds(3);

    private readonly Dictionary<ulong, Tracked> _tracked = [];

    /// <summary>Closed sockets that wait for the count of the resets that the namespace has sent itself.</summary>
    private readonly List<(TcpSocket Socket, SocketSymptom Symptom, DateTimeOffset At)> _undecided = [];

    /// <summary>The namespace's own resets that were counted before their sockets were reported.</summary>
    private (long Count, DateTimeOffset Until) _earlyResets;

    private int _listNumber;

    /// <summary>Whether the last list had a socket whose symptom may develop without any packet.</summary>
    public bool IsWatching { get; private set; }

    public bool HasUndecided => _undecided.Count > 0;

    /// <summary>The limit of healthy connections that may still be tracked, for the node's memory.</summary>
    public int Allowance { get; set; } = MaxTracked;

    public void BeginList()
    {
        // The event of a socket that was closed during the last list has been read by now.
        foreach (var (cookie, tracked) in _tracked)
        {
            if (tracked.ListNumber < _listNumber)
                _tracked.Remove(cookie);
        }
        _tracked.TrimExcess(Math.Max(8, 2 * _tracked.Count));
        (_listNumber, IsWatching) = (_listNumber + 1, false);
    }

    public void OnOpen(in TcpSocket socket, bool isServer, DateTimeOffset now)
    {
        var info = socket.Info;
        if (info.SegmentsSent == 0 || !isServer && info.BytesAcknowledged == 0)
            return;
        var symptom = isServer ? SocketClassifier.OfOpenServer(socket) : SocketClassifier.OfOpenClient(socket);
        IsWatching |= socket.SendQueue > 0 || Math.Min(info.SinceDataSentMs, info.SinceDataReceivedMs) < 5000;
        var isKnown = _tracked.TryGetValue(socket.Cookie, out var before);
        var limit = Math.Min(Allowance, MaxTracked) * (symptom is null ? 1 : 2);
        if (isServer && symptom is null || !isKnown && _tracked.Count >= limit)
            return;
        // An earlier agent has counted the segments of the connections in the first list.
        if (!isKnown && _listNumber == 1)
            before = before with { Segments = info.SegmentsSent, Retransmissions = info.Retransmissions };
        // A socket that its application has closed keeps retransmitting, but nothing waits for it.
        if (!before.HasFailed || symptom?.Outcome is null || socket.State == TcpState.Established)
            Report(socket, before, symptom, isServer, now);
        var hasFailed = symptom?.Outcome is not null || before.HasFailed && info.DataSegmentsReceived == before.DataReceived;
        _tracked[socket.Cookie] = new Tracked(_listNumber, info.SegmentsSent, info.Retransmissions, info.DataSegmentsReceived,
            hasFailed || before.HasFailed && socket.State != TcpState.Established,
            SocketClassifier.IsWaiting(info) ? SocketClassifier.SentBytes(info) : null);
    }

    /// <param name="hasClosedFirst">Looks whether the connection is still in TIME_WAIT or FIN_WAIT2.</param>
    public void OnClientClosed(in TcpSocket socket, Func<bool> hasClosedFirst, DateTimeOffset now)
    {
        var info = socket.Info;
        if (info.BytesAcknowledged == 0)
        {
            if (ObservationOf(socket, isServer: false, now) is { } attempt)
                observations.Add(attempt with { Outcome = TrafficOutcome.Untracked }, now);
            return;
        }
        _tracked.Remove(socket.Cookie, out var before);
        if (before.HasFailed)
            return;
        var isKnownToReply = observations.HasReplied(IpAddress.From(socket.Remote.Address), (ushort)socket.Remote.Port);
        var waitedAfter = before.DataReceived == info.DataSegmentsReceived ? before.WaitedAfterBytes : null;
        var symptom = SocketClassifier.OfClosedClient(info, isKnownToReply, waitedAfter, hasClosedFirst);
        if (symptom is { MayBeOwnReset: true } && _undecided.Count < MaxTracked)
            _undecided.Add((socket, symptom, now));
        Report(socket, before, symptom is { MayBeOwnReset: true } ? null : symptom, isServer: false, now);
    }

    /// <param name="ownResets">How many sockets the namespace has closed with unread data since the last call.</param>
    public void DecideResets(long ownResets, DateTimeOffset now)
    {
        var reportedLate = Math.Min(_earlyResets.Count, _undecided.Count(closed => closed.At <= _earlyResets.Until));
        var reportedInTime = Math.Min(ownResets, _undecided.Count - reportedLate);
        _earlyResets = ownResets > reportedInTime
            ? (ownResets - reportedInTime, now + s_maxEventDelay)
            : (_earlyResets.Count - reportedLate, _earlyResets.Until);
        var othersResets = _undecided.OrderBy(closed => closed.Symptom.Outcome is not null).Skip((int)(reportedLate + reportedInTime));
        foreach (var (socket, symptom, at) in othersResets)
        {
            if (ObservationOf(socket, isServer: false, at) is { } reset)
                observations.Add(reset with { Outcome = symptom.Outcome, Statistics = symptom.Details }, now);
        }
        _undecided.Clear();
    }

    public void OnSourcePortsUsedUp(in TcpSocket example, DateTimeOffset now)
    {
        if (ObservationOf(example, isServer: false, now) is { } destination)
            observations.Add(destination with { SourcePort = 0, Outcome = TrafficOutcome.NoSourcePort }, now);
    }

    private void Report(in TcpSocket socket, in Tracked before, SocketSymptom? symptom, bool isServer, DateTimeOffset now)
    {
        var (info, isRepeated) = (socket.Info, before.HasFailed && symptom?.Outcome is not null);
        var statistics = isRepeated ? null : symptom?.Details;
        var replyAge = TimeSpan.FromMilliseconds(info.SinceDataReceivedMs);
        if (!isServer && symptom?.Outcome is null && info.DataSegmentsReceived > before.DataReceived && SocketClassifier.HasReply(info) && replyAge < s_maxAge)
        {
            statistics = (statistics ?? new TcpStatistics()) with
            {
                Replies = new OutcomeCount(1, now - replyAge, now - replyAge),
                RoundTripMicroseconds = info.RoundTripMicroseconds, MaxRoundTripMicroseconds = info.RoundTripMicroseconds,
            };
        }
        if (!isServer && info.SegmentsSent != before.Segments)
        {
            statistics = (statistics ?? new TcpStatistics()) with
            {
                Segments = info.SegmentsSent - before.Segments, Retransmissions = info.Retransmissions - before.Retransmissions,
            };
        }
        var age = isRepeated || symptom is null ? default : symptom.Age < s_maxAge ? symptom.Age : s_maxAge;
        if ((statistics is not null || isRepeated) && ObservationOf(socket, isServer, now - age) is { } observation)
            observations.Add(observation with { Outcome = symptom?.Outcome, IsRepeated = isRepeated, Statistics = statistics }, now);
    }

    private SocketObservation? ObservationOf(in TcpSocket socket, bool isServer, DateTimeOffset at)
    {
        var (local, remote) = (IpAddress.From(socket.Local.Address), IpAddress.From(socket.Remote.Address));
        if (local == remote || zoneOf(local) is not { } zone)
            return null;
        return isServer
            ? new SocketObservation(zone, remote, (ushort)socket.Remote.Port, local, (ushort)socket.Local.Port, at) { IsFromServer = true }
            : new SocketObservation(zone, local, (ushort)socket.Local.Port, remote, (ushort)socket.Remote.Port, at);
    }

    /// <summary>A socket's counters when it was last listed.</summary>
    private readonly record struct Tracked(int ListNumber, uint Segments, uint Retransmissions, uint DataReceived, bool HasFailed, long? WaitedAfterBytes);
}
