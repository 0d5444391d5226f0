using System.Text.Json.Serialization;

namespace Fabric.FlowRecords;

/// <summary>What the sockets of a flow's TCP connections reported after their handshakes. On a busy node it is a sample.</summary>
public sealed record TcpStatistics
{
    /// <summary>How often a connection was found to have received new data, and when the first and the last of it arrived.</summary>
    public OutcomeCount? Replies { get; init; }

    /// <summary>The sum of one smoothed round-trip time for each of <see cref="Replies"/>.</summary>
    public long RoundTripMicroseconds { get; init; }

    public long MaxRoundTripMicroseconds { get; init; }

    /// <summary>The segments that the client sent, with its <see cref="Retransmissions"/>.</summary>
    public long Segments { get; init; }

    public long Retransmissions { get; init; }

    /// <summary>The stalls in which a large segment was retransmitted, on a connection that had delivered none.</summary>
    public long LargeStalls { get; init; }

    /// <summary>The stalls in which the end of a reply arrived, but not the large segments before it.</summary>
    public long ReplyGaps { get; init; }

    /// <summary>The stalls in which the server's receive window stayed closed.</summary>
    public long ZeroWindows { get; init; }

    /// <summary>The resets and stalls of connections that had been idle.</summary>
    public long IdleFailures { get; init; }

    /// <summary>The sum of the idle times before the <see cref="IdleFailures"/>.</summary>
    public long IdleMilliseconds { get; init; }

    /// <summary>The sum of the times from an unanswered request to the end of its connection.</summary>
    public long WaitMilliseconds { get; init; }

    /// <summary>How often a connection was found to have sent data and never received any. That is no failure if the protocol has no replies.</summary>
    public long Silent { get; init; }

    /// <summary>The connections that were reset right after they had received data. That is no failure if the reply was complete.</summary>
    public long LateResets { get; init; }

    [JsonIgnore]
    public TimeSpan? MeanRoundTrip => Replies is { Count: > 0 } replies ? TimeSpan.FromMicroseconds(RoundTripMicroseconds / replies.Count) : null;

    public static TcpStatistics? Sum(TcpStatistics? one, TcpStatistics? other) => one is null || other is null
        ? one ?? other
        : Combine(one, other, (a, b) => a + b) with
        {
            Replies = OutcomeCount.Sum(one.Replies, other.Replies),
            MaxRoundTripMicroseconds = Math.Max(one.MaxRoundTripMicroseconds, other.MaxRoundTripMicroseconds),
        };

    /// <summary>The increase since earlier sums.</summary>
    public TcpStatistics IncreaseSince(TcpStatistics? earlier) => earlier is null ? this : Combine(this, earlier, (a, b) => Math.Max(0, a - b)) with
    {
        Replies = OutcomeCount.Increase(Replies, earlier.Replies), MaxRoundTripMicroseconds = MaxRoundTripMicroseconds,
    };

    private static TcpStatistics Combine(TcpStatistics one, TcpStatistics other, Func<long, long, long> combine) => new()
    {
        RoundTripMicroseconds = combine(one.RoundTripMicroseconds, other.RoundTripMicroseconds),
        Segments = combine(one.Segments, other.Segments),
        Retransmissions = combine(one.Retransmissions, other.Retransmissions),
        LargeStalls = combine(one.LargeStalls, other.LargeStalls),
        ReplyGaps = combine(one.ReplyGaps, other.ReplyGaps),
        ZeroWindows = combine(one.ZeroWindows, other.ZeroWindows),
        IdleFailures = combine(one.IdleFailures, other.IdleFailures),
        IdleMilliseconds = combine(one.IdleMilliseconds, other.IdleMilliseconds),
        WaitMilliseconds = combine(one.WaitMilliseconds, other.WaitMilliseconds),
        Silent = combine(one.Silent, other.Silent),
        LateResets = combine(one.LateResets, other.LateResets),
    };
}
