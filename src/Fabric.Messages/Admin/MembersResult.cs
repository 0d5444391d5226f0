using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary><c>/v1/members</c>: the cluster's nodes as this node knows them.</summary>
/// <param name="Node">The node that answers.</param>
/// <param name="Cluster">
/// The connection to the cluster store, which shows how current the result is. Null without a cluster store, and for historical queries.
/// </param>
public sealed record MembersResult(
    DateTimeOffset At, NodeName Node, ClusterStoreInfo? Cluster, ImmutableArray<MemberEntry> Members, AsOfInfo? AsOf = null)
    : IPointInTimeResult;

/// <summary>One node of the cluster.</summary>
/// <param name="Incarnation">A number that grows with each start of the node's agent.</param>
/// <param name="State">joining, up, unreachable, leaving, down or removed.</param>
/// <param name="Since">When it entered that state, by the leader's clock.</param>
/// <param name="IsSingleton">Whether the node hosts the cluster singletons.</param>
/// <param name="IsDrained">Whether it takes no new pods.</param>
/// <param name="IsFormer">Whether this uid was removed from the cluster. <c>PodCidrs</c> then lists the blocks that are still reserved for it.</param>
public sealed record MemberEntry(
    NodeName Node,
    string NodeUid,
    long Incarnation,
    string State,
    string Reason,
    DateTimeOffset Since,
    string Version,
    ImmutableArray<IpAddress> UnderlayAddresses,
    ImmutableArray<Cidr> PodCidrs,
    bool IsSingleton,
    bool IsDrained,
    bool IsFormer)
{
    /// <summary>The highest format level that its agent reads; 0 if the answering agent is too old to say.</summary>
    public int EventLevel { get; init; }

    /// <summary>The agent's Akka membership, as seen from the answering node; null if it is not a member of the Akka cluster.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public AgentEntry? Agent { get; init; }
}

/// <summary>A node's agent as a member of the Akka cluster.</summary>
/// <param name="Status">joining, weaklyup, up, leaving, exiting or down; or waiting, while a partition keeps it from joining.</param>
/// <param name="MemberSlot">The agent's member slot. The number of slots limits the size of the Akka cluster.</param>
/// <param name="IsControl">Whether it is a control member. These decide which side survives a network partition.</param>
/// <param name="UnreachableFrom">The nodes whose heartbeats it does not answer.</param>
/// <param name="Since">When this last changed, by the answering node's clock.</param>
public sealed record AgentEntry(
    string Status, [property: JsonPropertyName("seat")] int MemberSlot, bool IsControl, ImmutableArray<string> UnreachableFrom, DateTimeOffset Since);
