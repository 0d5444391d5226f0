using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fabric.FlowRecords;

/// <summary>The outcome of a connection attempt that policies allowed. An established one may also fail later. The numbers are a storage format.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<TrafficOutcome>))]
public enum TrafficOutcome
{
    /// <summary>The target accepted the connection, or answered the datagram or ping.</summary>
    [JsonStringEnumMemberName("established")]
    Established = 1,

    /// <summary>A reset, an SCTP abort or "port unreachable" came back.</summary>
    [JsonStringEnumMemberName("refused")]
    Refused = 2,

    /// <summary>Nothing came back. UDP counts only for DNS, and for a server that has answered this client before, because others may never answer.</summary>
    [JsonStringEnumMemberName("unanswered")]
    Unanswered = 3,

    /// <summary>Another ICMP "destination unreachable" came back.</summary>
    [JsonStringEnumMemberName("unreachable")]
    Unreachable = 4,

    /// <summary>The resolver answered with the error in <see cref="TrafficFlow.Lookup"/>.</summary>
    [JsonStringEnumMemberName("dnsError")]
    DnsError = 5,

    /// <summary>After the handshake, the server or a device on the way reset a connection that had an unanswered request, or was idle.</summary>
    [JsonStringEnumMemberName("reset")]
    Reset = 6,

    /// <summary>The server closed the connection without answering the last request.</summary>
    [JsonStringEnumMemberName("closed")]
    Closed = 7,

    /// <summary>The server's kernel acknowledged a request, and the client gave up waiting for the reply.</summary>
    [JsonStringEnumMemberName("noReply")]
    NoReply = 8,

    /// <summary>An established connection made no progress: its packets were lost, or the server's window stayed closed.</summary>
    [JsonStringEnumMemberName("stalled")]
    Stalled = 9,

    /// <summary>The client's connect() failed, and the node's conntrack never saw the attempt.</summary>
    [JsonStringEnumMemberName("untracked")]
    Untracked = 10,

    /// <summary>All of the client's source ports were in use for this destination. It counts observations, because such attempts leave no trace.</summary>
    [JsonStringEnumMemberName("noSourcePort")]
    NoSourcePort = 11,
}

/// <summary>A number of attempts, and when the first and the last of them began.</summary>
public sealed record OutcomeCount(long Count, DateTimeOffset First, DateTimeOffset Last)
{
    public static OutcomeCount? Sum(OutcomeCount? one, OutcomeCount? other) => one is null || other is null ? one ?? other
        : new(one.Count + other.Count, one.First < other.First ? one.First : other.First, one.Last > other.Last ? one.Last : other.Last);

    /// <summary>The increase since an earlier sum; null if there is none.</summary>
    public static OutcomeCount? Increase(OutcomeCount? now, OutcomeCount? earlier) => now is null || earlier is null ? now
        : now.Count > earlier.Count ? new(now.Count - earlier.Count, earlier.Last, now.Last) : null;
}

/// <summary>The outcomes of a flow's attempts. An attempt whose outcome is not known has none.</summary>
public readonly record struct TrafficOutcomes(
    OutcomeCount? Established, OutcomeCount? Refused, OutcomeCount? Unanswered, OutcomeCount? Unreachable, OutcomeCount? DnsError)
{
    private static readonly TrafficOutcome[] s_kinds = Enum.GetValues<TrafficOutcome>();

    public OutcomeCount? Reset { get; init; }

    public OutcomeCount? Closed { get; init; }

    public OutcomeCount? NoReply { get; init; }

    public OutcomeCount? Stalled { get; init; }

    public OutcomeCount? Untracked { get; init; }

    public OutcomeCount? NoSourcePort { get; init; }

    [JsonIgnore]
    public long Failed => FailedToConnect + (DnsError?.Count ?? 0) + (Reset?.Count ?? 0) + (Closed?.Count ?? 0) + (NoReply?.Count ?? 0)
        + (Stalled?.Count ?? 0) + (Untracked?.Count ?? 0) + (NoSourcePort?.Count ?? 0);

    /// <summary>The attempts whose first packet was sent and not accepted.</summary>
    [JsonIgnore]
    public long FailedToConnect => (Refused?.Count ?? 0) + (Unanswered?.Count ?? 0) + (Unreachable?.Count ?? 0);

    public static TrafficOutcomes Of(TrafficOutcome outcome, OutcomeCount count) => Create(kind => kind == outcome ? count : null);

    /// <summary>The outcome's name as it appears in JSON.</summary>
    public static string NameOf(TrafficOutcome outcome) => JsonNamingPolicy.CamelCase.ConvertName(outcome.ToString());

    /// <summary>Whether the outcome is read from a TCP socket, and not from conntrack or a packet.</summary>
    public static bool IsFromSocket(TrafficOutcome outcome) => outcome >= TrafficOutcome.Reset;

    public IEnumerable<(TrafficOutcome Outcome, OutcomeCount Attempts)> Entries()
    {
        foreach (var kind in s_kinds)
        {
            if (Get(kind) is { } attempts)
                yield return (kind, attempts);
        }
    }

    public TrafficOutcomes Plus(TrafficOutcomes other)
    {
        var self = this;
        return Create(kind => OutcomeCount.Sum(self.Get(kind), other.Get(kind)));
    }

    /// <summary>The increase since earlier sums.</summary>
    public TrafficOutcomes IncreaseSince(TrafficOutcomes earlier)
    {
        var self = this;
        return Create(kind => OutcomeCount.Increase(self.Get(kind), earlier.Get(kind)));
    }

    private static TrafficOutcomes Create(Func<TrafficOutcome, OutcomeCount?> count) => new(
        count(TrafficOutcome.Established), count(TrafficOutcome.Refused), count(TrafficOutcome.Unanswered),
        count(TrafficOutcome.Unreachable), count(TrafficOutcome.DnsError))
    {
        Reset = count(TrafficOutcome.Reset),
        Closed = count(TrafficOutcome.Closed),
        NoReply = count(TrafficOutcome.NoReply),
        Stalled = count(TrafficOutcome.Stalled),
        Untracked = count(TrafficOutcome.Untracked),
        NoSourcePort = count(TrafficOutcome.NoSourcePort),
    };

    private OutcomeCount? Get(TrafficOutcome outcome) => outcome switch
    {
        TrafficOutcome.Established => Established,
        TrafficOutcome.Refused => Refused,
        TrafficOutcome.Unanswered => Unanswered,
        TrafficOutcome.Unreachable => Unreachable,
        TrafficOutcome.DnsError => DnsError,
        TrafficOutcome.Reset => Reset,
        TrafficOutcome.Closed => Closed,
        TrafficOutcome.NoReply => NoReply,
        TrafficOutcome.Stalled => Stalled,
        TrafficOutcome.Untracked => Untracked,
        TrafficOutcome.NoSourcePort => NoSourcePort,
    };
}
