using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The value of a node's lease: its identity and addresses.</summary>
/// <param name="Uid">Random, made once and kept in the node's state directory.</param>
/// <param name="Incarnation">Grows with each start of the agent.</param>
/// <param name="UnderlayAddresses">The host's own addresses.</param>
/// <param name="Vteps">The tunnel endpoints, one for each family that the underlay has.</param>
/// <param name="EventLevel">The highest event format level that its release can read (<see cref="EventCatalog.Level"/>).</param>
/// <param name="ObjectUid">The uid of its Node object in Kubernetes; null without Kubernetes.</param>
public sealed record NodeLeaseRecord(
    NodeName Node,
    string Uid,
    long Incarnation,
    ImmutableArray<IpAddress> UnderlayAddresses,
    ImmutableArray<IpAddress> Vteps,
    string Version,
    int EventLevel,
    NodeLeaseState State,
    string? ObjectUid = null)
{
    /// <summary>Set by the leader when it shortens the lease of an agent that is unreachable in the Akka cluster. The next renewal clears it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    [JsonPropertyName("isSilent")]
    public bool IsUnreachable { get; init; }

    /// <summary>The node's network interfaces; null: its agent is of a release that does not publish them.</summary>
    public ImmutableArray<NodeInterface>? Interfaces { get; init; }

    /// <summary>Figures of this node's features that the leader adds up, by name; null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableSortedDictionary<string, int>? Counters { get; init; }

    /// <summary>The host ports of the node's pods; null until its agent has read them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PodHostPort>? HostPorts { get; init; }

    /// <summary>Keeps a lease below the 256 KiB that Kubernetes allows for annotations.</summary>
    public const int MaxHostPorts = 1_024;

    /// <summary>The name prefix of all node leases.</summary>
    public const string Prefix = "node/";

    public static string LeaseName(NodeName node) => Prefix + node.Value;

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, ClusterJson.Default.NodeLeaseRecord);

    /// <returns>Null if this release can't parse the value.</returns>
    public static NodeLeaseRecord? TryDecode(ReadOnlySpan<byte> value)
    {
        try
        {
            return JsonSerializer.Deserialize(value, ClusterJson.Default.NodeLeaseRecord);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>The state that an agent reports in its lease.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<NodeLeaseState>))]
public enum NodeLeaseState
{
    [JsonStringEnumMemberName("up")]
    Up,

    /// <summary>The agent stopped gracefully. The node keeps its pods and allocations.</summary>
    [JsonStringEnumMemberName("stopped")]
    Stopped,

    /// <summary>The node has left permanently: it was drained, has no attachments, and has released its pod CIDRs.</summary>
    [JsonStringEnumMemberName("left")]
    Left,
}

/// <summary>A node's lease as an observer sees it.</summary>
public sealed record LeaseObservation(NodeLeaseRecord Lease, LeaseLiveness Liveness)
{
    /// <summary>Whether the node was seen renewing the lease. The leader's write that shortens a lease is no sign that its node is running.</summary>
    public bool IsRenewed => Liveness == LeaseLiveness.Live && !Lease.IsUnreachable;
}
