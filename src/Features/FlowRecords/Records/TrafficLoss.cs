using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>A time range in which a node's flow records are incomplete or estimated.</summary>
/// <param name="Count">Its unit depends on the kind.</param>
public sealed record TrafficLoss(NodeName Node, TrafficLossKind Kind, DateTimeOffset First, DateTimeOffset Last, long Count)
{
    /// <summary>Refines the kind. It is a property of its own, because the previous release can't read further kinds.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public TrafficLossCause Cause { get; init; }

    /// <summary>It stays on the node, because it would tell a team about other namespaces.</summary>
    [JsonIgnore]
    public LossScope Scope { get; init; }

    /// <summary>False if only counts, or only attempts that were denied or failed, are missing.</summary>
    [JsonIgnore]
    public bool MayHideConnections => Kind != TrafficLossKind.Denied && Cause != TrafficLossCause.PortReuse;

    public TrafficLoss Plus(TrafficLoss other) => this with
    {
        First = other.First < First ? other.First : First, Last = other.Last > Last ? other.Last : Last,
        Count = Kind == TrafficLossKind.Sampled ? Math.Max(Count, other.Count) : Count + other.Count,
        Scope = Scope == other.Scope ? Scope : LossScope.Any,
    };

    public string Description => $"{Node} " + Cause switch
    {
        TrafficLossCause.None => KindDescription,
        TrafficLossCause.Size => $"deleted {Count} records of its busiest clients{(MayHideConnections ? "" : "' failed attempts")}, above --flow-records-size",
        TrafficLossCause.Damage => "lost its records, because their file was damaged, emptied or deleted",
        TrafficLossCause.PortReuse => "may have counted too few connections of a client that reused its source ports quickly",
        TrafficLossCause.Lookups => $"did not read {Count} DNS answers, so failed lookups may be missing",
    };

    private string KindDescription => Kind switch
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

/// <summary>The numbers are stored, so they must not change.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<TrafficLossCause>))]
public enum TrafficLossCause
{
    [JsonStringEnumMemberName("none")]
    None = 0,

    /// <summary>The file was full.</summary>
    [JsonStringEnumMemberName("size")]
    Size = 1,

    /// <summary>The file was damaged, emptied or deleted.</summary>
    [JsonStringEnumMemberName("damage")]
    Damage = 2,

    /// <summary>The userspace datapath's conntrack entries did not tell connections apart.</summary>
    [JsonStringEnumMemberName("portReuse")]
    PortReuse = 3,

    /// <summary>DNS answers were not read, and may have been failed lookups.</summary>
    [JsonStringEnumMemberName("lookups")]
    Lookups = 4,
}
