using System.Text.Json.Serialization;

namespace Fabric.FlowRecords;

/// <summary>The outcome of a connection attempt that policies allowed. The numbers are a storage format.</summary>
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
}

/// <summary>A number of attempts, and when the first and the last of them began.</summary>
public sealed record OutcomeCount(long Count, DateTimeOffset First, DateTimeOffset Last)
{
    public static OutcomeCount? Sum(OutcomeCount? one, OutcomeCount? other) => one is null || other is null ? one ?? other
        : new(one.Count + other.Count, one.First < other.First ? one.First : other.First, one.Last > other.Last ? one.Last : other.Last);
}

/// <summary>The outcomes of a flow's attempts. An attempt whose outcome is not known has none.</summary>
public readonly record struct TrafficOutcomes(
    OutcomeCount? Established, OutcomeCount? Refused, OutcomeCount? Unanswered, OutcomeCount? Unreachable, OutcomeCount? DnsError)
{
    private static readonly TrafficOutcome[] s_kinds = Enum.GetValues<TrafficOutcome>();

    [JsonIgnore]
    public long Failed => (Refused?.Count ?? 0) + (Unanswered?.Count ?? 0) + (Unreachable?.Count ?? 0) + (DnsError?.Count ?? 0);

    public static TrafficOutcomes Of(TrafficOutcome outcome, OutcomeCount count) => Create(kind => kind == outcome ? count : null);

    /// <summary>The outcome's name as it appears in JSON.</summary>
    public static string NameOf(TrafficOutcome outcome) => outcome == TrafficOutcome.DnsError ? "dnsError" : outcome.ToString().ToLowerInvariant();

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
        return Create(kind => (self.Get(kind), earlier.Get(kind)) switch
        {
            ({ } now, { } old) => now.Count > old.Count ? new OutcomeCount(now.Count - old.Count, old.Last, now.Last) : null,
            var (now, _) => now,
        });
    }

    private static TrafficOutcomes Create(Func<TrafficOutcome, OutcomeCount?> count) => new(
        count(TrafficOutcome.Established), count(TrafficOutcome.Refused), count(TrafficOutcome.Unanswered),
        count(TrafficOutcome.Unreachable), count(TrafficOutcome.DnsError));

    private OutcomeCount? Get(TrafficOutcome outcome) => outcome switch
    {
        TrafficOutcome.Established => Established,
        TrafficOutcome.Refused => Refused,
        TrafficOutcome.Unanswered => Unanswered,
        TrafficOutcome.Unreachable => Unreachable,
        TrafficOutcome.DnsError => DnsError,
    };
}
