using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>A flow record: a flow's connection, packet and byte counts over a time range.</summary>
/// <param name="Node">The node that recorded it. If both nodes did, the one that gave the verdict.</param>
/// <param name="Event">The position of that node's journal at <paramref name="Last"/>, as <c>--at '#N'</c> takes it.</param>
public sealed record TrafficRecord(DateTimeOffset First, DateTimeOffset Last, NodeName Node, long Event, TrafficFlow Flow, TrafficCounts Counts)
{
    public TrafficOutcomes Outcomes { get; init; }

    /// <summary>Null for other protocols, and if no socket of the flow was read.</summary>
    public TcpStatistics? Tcp { get; init; }

    /// <summary>Whether any attempt was denied or failed.</summary>
    [JsonIgnore]
    public bool HasFailed => Flow.Verdict == TrafficVerdict.Denied || Outcomes.Failed > 0;

    /// <summary>The sum with another record of the same flow.</summary>
    public TrafficRecord Plus(TrafficRecord other) => (other.Last > Last ? other : this) with
    {
        First = other.First < First ? other.First : First, Counts = Counts.Plus(other.Counts),
        Outcomes = Outcomes.Plus(other.Outcomes), Tcp = TcpStatistics.Sum(Tcp, other.Tcp),
    };
}

/// <summary>Packets and bytes are 0 where the datapath does not count them. Bytes include the IP header.</summary>
/// <param name="Connections">New connections, or denied attempts.</param>
/// <param name="Open">The maximum number of connections that were seen open at once.</param>
/// <param name="Packets">From the source to the target.</param>
public readonly record struct TrafficCounts(long Connections, long Open = 0, long Packets = 0, long Bytes = 0, long ReplyPackets = 0, long ReplyBytes = 0)
{
    [JsonIgnore]
    public long TotalPackets => Packets + ReplyPackets;

    [JsonIgnore]
    public long TotalBytes => Bytes + ReplyBytes;

    /// <summary>Adds the counts of another time range.</summary>
    public TrafficCounts Plus(TrafficCounts other) => PlusConcurrent(other) with { Open = Math.Max(Open, other.Open) };

    /// <summary>Adds the counts of other connections in the same time range.</summary>
    public TrafficCounts PlusConcurrent(TrafficCounts other) => new(Connections + other.Connections, Open + other.Open,
        Packets + other.Packets, Bytes + other.Bytes, ReplyPackets + other.ReplyPackets, ReplyBytes + other.ReplyBytes);

    /// <summary>The increase since earlier counts; never negative.</summary>
    public TrafficCounts IncreaseSince(TrafficCounts earlier) => new(Math.Max(0, Connections - earlier.Connections), Open,
        Math.Max(0, Packets - earlier.Packets), Math.Max(0, Bytes - earlier.Bytes),
        Math.Max(0, ReplyPackets - earlier.ReplyPackets), Math.Max(0, ReplyBytes - earlier.ReplyBytes));
}
