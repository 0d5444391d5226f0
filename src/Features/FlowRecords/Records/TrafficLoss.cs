using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>A time range in which a node's flow records are incomplete or estimated.</summary>
/// <param name="Count">Its unit depends on the kind.</param>
public sealed record TrafficLoss(NodeName Node, TrafficLossKind Kind, DateTimeOffset First, DateTimeOffset Last, long Count)
{
    public TrafficLoss Plus(TrafficLoss other) => new(Node, Kind, other.First < First ? other.First : First, other.Last > Last ? other.Last : Last,
        Kind == TrafficLossKind.Sampled ? Math.Max(Count, other.Count) : Count + other.Count);

    public string Description => $"{Node} " + Kind switch
    {
        TrafficLossKind.Sampled => $"sampled up to 1 in {Count} conntrack events, above --flow-records-rate; its counts are estimates",
        TrafficLossKind.Events => $"lost {Count} conntrack events in a burst",
        TrafficLossKind.Denied => $"did not record {Count} denied packets or ICMP errors, above the datapath's rate limit",
        TrafficLossKind.Flows => $"did not record {Count} connections, because there were too many different flows",
        TrafficLossKind.Store => $"could not store {Count} records",
        TrafficLossKind.Gap => $"recorded no new connections for {Count} s",
    };
}

/// <summary>Why flow records are incomplete. The numbers are stored, so they must not change.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<TrafficLossKind>))]
public enum TrafficLossKind
{
    [JsonStringEnumMemberName("sampled")]
    Sampled = 1,

    [JsonStringEnumMemberName("events")]
    Events = 2,

    [JsonStringEnumMemberName("denied")]
    Denied = 3,

    [JsonStringEnumMemberName("flows")]
    Flows = 4,

    [JsonStringEnumMemberName("store")]
    Store = 5,

    /// <summary>The agent was down, or could not read the connections.</summary>
    [JsonStringEnumMemberName("gap")]
    Gap = 6,
}
