using Fabric.Linux.Sockets;

namespace Fabric.FlowRecords.Agent;

/// <summary>What a socket's statistics show about its connection.</summary>
/// <param name="Outcome">Null if it has not failed.</param>
internal sealed record SocketSymptom(TrafficOutcome? Outcome, TcpStatistics Details)
{
    /// <summary>How long ago the failure began.</summary>
    public TimeSpan Age { get; init; }

    /// <summary>Whether the statistics would be the same if the application had closed the socket with unread data, which also ends in a reset.</summary>
    public bool MayBeOwnReset { get; init; }
}

/// <summary>Tells from a socket's <see cref="TcpInfo"/> whether its connection has failed. Pure.</summary>
/// <remarks>
/// The kernel does not report why a socket ended. But a client's sequence numbers show whether its data and its FIN were acknowledged, and its timestamps
/// show which end sent data last. What matters is a request without a reply: healthy connections end with resets too.
/// </remarks>
internal static class SocketClassifier
{
    /// <summary>A segment of this size does not fit into IPv6's smallest MTU.</summary>
    private const int LargeBytes = 1200;

    /// <summary>Linux begins with 200 ms and doubles it, so these take 3 s and 0.6 s. The second applies once the application has closed the socket.</summary>
    private const int StallTimeouts = 4, AbandonedTimeouts = 2;

    /// <summary>The times after which a client is taken to have waited for a first reply, and for a later one.</summary>
    private const int FirstWaitMs = 250, WaitMs = 1000;

    /// <summary>Data that follows a reply sooner may be a protocol's own acknowledgement, such as HTTP/2's window update, which gets no reply.</summary>
    private const int ThinkMs = 20;

    /// <summary>A server that closes sooner after the last data may be obeying it, as with MySQL's COM_QUIT.</summary>
    private const int QuitMs = 50;

    private const int IdleMs = 500;

    /// <summary>The symptom of a client's socket that still exists; null if it has none.</summary>
    public static SocketSymptom? OfOpenClient(in TcpSocket socket)
    {
        var info = socket.Info;
        if (UnacknowledgedBytes(info) > 0 && info.Timeouts >= (socket.State == TcpState.Established ? StallTimeouts : AbandonedTimeouts))
            return IsFarewell(UnacknowledgedBytes(info)) && socket.State != TcpState.Established ? null : Stall(info);
        if (info is { BytesNotSent: > 1, Backoff: >= StallTimeouts })
            return new SocketSymptom(TrafficOutcome.Stalled, new TcpStatistics { ZeroWindows = info.SendWindow == 0 ? 1 : 0 });
        if (info.Probes >= AbandonedTimeouts && socket.State == TcpState.Established)
            return Idle(TrafficOutcome.Stalled, info.SinceAckReceivedMs);
        if (HasReplyGap(info) && info.SinceAckReceivedMs >= 3 * WaitMs)
            return ReplyGap(info);
        return IsUnanswered(info) && info.SinceDataReceivedMs >= 3 * WaitMs ? new SocketSymptom(null, new TcpStatistics { Silent = 1 }) : null;
    }

    /// <summary>The symptom of a server's socket. Clients vanish all the time, so only what points at an MTU counts.</summary>
    public static SocketSymptom? OfOpenServer(in TcpSocket socket) =>
        socket is { SendQueue: >= LargeBytes, Info: { Timeouts: >= StallTimeouts, BytesAcknowledged: < LargeBytes, BytesReceived: > 0 } info }
            ? new SocketSymptom(TrafficOutcome.Stalled, new TcpStatistics { LargeStalls = 1 }) { Age = StallTime(info) }
            : null;

    /// <summary>Whether a server's application has left a request unread for seconds.</summary>
    public static bool IsUnread(in TcpSocket socket)
    {
        var unread = socket.ReceiveQueue - (socket.State == TcpState.CloseWait ? 1L : 0);
        return unread > 0 && !IsFarewell(unread) && socket.Info is { SinceDataReceivedMs: >= 2 * WaitMs, SinceDataSentMs: >= 2 * WaitMs };
    }

    /// <summary>The symptom of a client's socket that was destroyed after its handshake; null if it ended normally.</summary>
    /// <param name="isKnownToReply">Whether this server has replied on other connections.</param>
    /// <param name="waitedAfterBytes">The bytes that it had sent when it was last seen waiting, if it has received nothing since.</param>
    /// <param name="hasClosedFirst">Looks whether the connection is still in TIME_WAIT or FIN_WAIT2.</param>
    public static SocketSymptom? OfClosedClient(in TcpInfo info, bool isKnownToReply, long? waitedAfterBytes, Func<bool> hasClosedFirst)
    {
        var unacknowledged = UnacknowledgedBytes(info);
        if (unacknowledged > 0)
            return IsFarewell(unacknowledged) ? null : info.Timeouts >= AbandonedTimeouts ? Stall(info) : ResetOfRequest(info);
        if (HasReplyGap(info) && info.SinceDataReceivedMs >= FirstWaitMs)
            return ReplyGap(info);
        var isFinAcknowledged = unacknowledged < 0;
        if (!isFinAcknowledged)
            return OfAborted(info);
        if (IsUnanswered(info))
            return OfUnanswered(info, isKnownToReply, hasClosedFirst);
        if (waitedAfterBytes is { } before && IsFarewell(SentBytes(info) - before))
            return Waited(TrafficOutcome.NoReply, info.SinceDataReceivedMs);
        if (IsWaiting(info))
            return Waited(TrafficOutcome.NoReply, info.SinceDataSentMs);
        return HasSentLast(info) && info.SinceDataSentMs >= QuitMs && !hasClosedFirst() ? Waited(TrafficOutcome.Closed, info.SinceDataSentMs) : null;
    }

    public static bool HasReply(in TcpInfo info) => info.BytesReceived > 0 && info.DataSegmentsReceived > info.OutOfOrderSegments;

    /// <summary>Whether a client that has had replies has been waiting for another one.</summary>
    public static bool IsWaiting(in TcpInfo info) => HasSentLast(info) && info.SinceDataSentMs >= WaitMs;

    public static long SentBytes(in TcpInfo info) => info.BytesSent - info.BytesRetransmitted;

    /// <summary>-1 if the FIN was acknowledged too.</summary>
    private static long UnacknowledgedBytes(in TcpInfo info) => SentBytes(info) - (info.BytesAcknowledged - 1);

    /// <summary>The sizes of TLS's close_notify with the common ciphers, and of HTTP/2's GOAWAY. Clients send them after the server has closed.</summary>
    private static bool IsFarewell(long bytes) => bytes is 23 or 24 or 31 or 39 or 46 or 63 or 77;

    private static bool IsUnanswered(in TcpInfo info) => info.DataSegmentsReceived == 0 && SentBytes(info) > 0 && UnacknowledgedBytes(info) <= 0;

    private static bool HasSentLast(in TcpInfo info) => SentBytes(info) > 0 && (long)info.SinceDataReceivedMs - info.SinceDataSentMs >= ThinkMs;

    private static bool HasReplyGap(in TcpInfo info) => info.OutOfOrderSegments > 0 && (info.BytesReceived < LargeBytes || IsWaiting(info));

    private static SocketSymptom ReplyGap(in TcpInfo info) => new(TrafficOutcome.Stalled, new TcpStatistics { ReplyGaps = 1 })
    {
        Age = TimeSpan.FromMilliseconds(Math.Min(info.SinceDataReceivedMs, info.SinceDataSentMs)),
    };

    /// <summary>The timeouts so far add up to about the current one.</summary>
    private static TimeSpan StallTime(in TcpInfo info) =>
        TimeSpan.FromMilliseconds(Math.Min(info.SinceAckReceivedMs, info.SinceDataSentMs + (long)info.TimeoutMicroseconds / 1000));

    private static SocketSymptom Stall(in TcpInfo info)
    {
        var stall = Idle(TrafficOutcome.Stalled, info.SinceAckReceivedMs - (long)StallTime(info).TotalMilliseconds);
        var isLarge = UnacknowledgedBytes(info) >= LargeBytes && info.BytesAcknowledged < LargeBytes;
        return stall with { Details = stall.Details with { LargeStalls = isLarge ? 1 : 0 }, Age = StallTime(info) };
    }

    /// <summary>A segment without data that came after the last reply was the server's FIN, so it dates the server's idle timeout.</summary>
    private static SocketSymptom ResetOfRequest(in TcpInfo info)
    {
        var idleUntilFin = (long)info.SinceDataReceivedMs - info.SinceAckReceivedMs;
        return Idle(TrafficOutcome.Reset, idleUntilFin >= IdleMs ? idleUntilFin : (long)info.SinceDataReceivedMs - info.SinceDataSentMs);
    }

    private static SocketSymptom? OfAborted(in TcpInfo info)
    {
        if (info.Probes >= AbandonedTimeouts)
            return Idle(TrafficOutcome.Stalled, info.SinceAckReceivedMs);
        // Only its FIN was lost.
        if (info.Timeouts > 0)
            return null;
        if (info.DataSegmentsReceived == 0)
            return Waited(TrafficOutcome.Reset, Math.Min(info.SinceDataSentMs, info.SinceDataReceivedMs));
        // A server that has closed the connection earlier forgets it, and answers the client's late FIN with a reset.
        var hasServerClosed = (long)info.SinceDataReceivedMs - info.SinceAckReceivedMs >= IdleMs && info.Probes == 0 && !HasSentLast(info);
        var symptom = HasSentLast(info) ? Waited(TrafficOutcome.Reset, info.SinceDataSentMs)
            : info.SinceDataReceivedMs >= IdleMs && !hasServerClosed ? Idle(TrafficOutcome.Reset, info.SinceDataReceivedMs)
            : new SocketSymptom(null, new TcpStatistics { LateResets = hasServerClosed ? 0 : 1 });
        return symptom with { MayBeOwnReset = true };
    }

    private static SocketSymptom OfUnanswered(in TcpInfo info, bool isKnownToReply, Func<bool> hasClosedFirst)
    {
        var hasServerClosed = info.BytesReceived == 1;
        // A sender that expects no reply writes again and again, and a client that expects one writes once.
        var isOneRequest = (long)info.SinceDataReceivedMs - info.SinceDataSentMs < WaitMs;
        if (hasServerClosed && (isOneRequest || isKnownToReply) && !hasClosedFirst())
            return Waited(TrafficOutcome.Closed, info.SinceDataSentMs);
        return isKnownToReply ? info.SinceDataSentMs >= FirstWaitMs ? Waited(TrafficOutcome.NoReply, info.SinceDataSentMs) : Silent()
            : isOneRequest && info.SinceDataSentMs >= WaitMs ? Waited(TrafficOutcome.NoReply, info.SinceDataSentMs) : Silent();

        static SocketSymptom Silent() => new(null, new TcpStatistics { Silent = 1 });
    }

    private static SocketSymptom Waited(TrafficOutcome outcome, long milliseconds) => new(outcome, new TcpStatistics { WaitMilliseconds = milliseconds });

    private static SocketSymptom Idle(TrafficOutcome outcome, long milliseconds) =>
        new(outcome, milliseconds < IdleMs ? new TcpStatistics() : new TcpStatistics { IdleFailures = 1, IdleMilliseconds = milliseconds });
}
