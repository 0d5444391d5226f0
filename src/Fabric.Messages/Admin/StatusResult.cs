using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary><c>/v1/status</c>: a summary of the node's state.</summary>
/// <param name="Incarnation">A number that grows with each start of the node's agent.</param>
/// <param name="UptimeSeconds">Since the agent's start.</param>
/// <param name="Conditions">Faults that do not keep pods from being attached, one sentence each.</param>
/// <param name="Bridge">Null until the bridge is configured.</param>
/// <param name="PortsByStage">The number of ports in each stage. Empty stages are omitted.</param>
/// <param name="ReconciledOrdering">The journal position of the newest event that Open vSwitch's ports and flows reflect.</param>
/// <param name="AppliedOrdering">
/// The journal position of the newest event that is applied to the agent's state. It may lag behind the end of the <see cref="Journal"/>.
/// </param>
/// <param name="MailboxDepth">The deepest mailbox of all entities.</param>
/// <param name="Cluster">Null when the agent runs without a cluster store.</param>
/// <param name="ActorRestarts">How often actors have failed and recovered since the agent's start.</param>
/// <param name="StoppedActors">The actors that take no commands, each with the reason.</param>
/// <param name="Remoting">Null with <c>--remoting-address off</c>.</param>
/// <param name="Upgrade">Null without a cluster store, and from agents that predate upgrade finalization.</param>
public sealed record StatusResult(
    DateTimeOffset At,
    NodeName Node,
    string NodeUid,
    long Incarnation,
    string Version,
    double UptimeSeconds,
    ReadinessInfo Readiness,
    ImmutableArray<string> Conditions,
    BridgeInfo? Bridge,
    ImmutableArray<Cidr> PodCidrs,
    ImmutableArray<IpAddress> GatewayAddresses,
    OvsSessionInfo Switch,
    JournalRangeInfo Journal,
    ImmutableSortedDictionary<string, int> PortsByStage,
    int Peers,
    int FlowsProgrammed,
    long ReconciledOrdering,
    [property: JsonPropertyName("foldedOrdering")] long AppliedOrdering,
    int MailboxDepth,
    int EntitiesInMemory,
    ClusterStoreInfo? Cluster,
    int ActorRestarts = 0,
    ImmutableArray<string> StoppedActors = default,
    RemotingInfo? Remoting = null,
    UpgradeInfo? Upgrade = null);

/// <summary>The progress of the cluster's upgrade to this agent's release.</summary>
/// <param name="Format">The format in which the cluster writes (<see cref="FormatLevel"/>).</param>
/// <param name="IsFinal">False while agents of the previous release can still join, so that a rollback is possible.</param>
/// <param name="Lagging">The nodes that block finalization, each with the reason, as seen from this node.</param>
/// <param name="FinalAfterSeconds">
/// The upgrade is finalized automatically once all nodes have run this release for this long. Null if only a command finalizes it.
/// </param>
/// <param name="FinalAt">The time of automatic finalization, if no node blocks it.</param>
public sealed record UpgradeInfo(int Format, bool IsFinal, ImmutableArray<string> Lagging, double? FinalAfterSeconds, DateTimeOffset? FinalAt);

/// <summary>This agent's membership in the Akka cluster.</summary>
/// <param name="Address">The address that other agents connect to.</param>
/// <param name="MemberSlot">The number of the lease that lets the agent be a member; null if it is not a member.</param>
/// <param name="Members">The number of members, as seen by this agent.</param>
/// <param name="Unreachable">The nodes whose agents do not answer.</param>
public sealed record RemotingInfo(
    string Address, bool IsMember, [property: JsonPropertyName("seat")] int? MemberSlot, int Members, ImmutableArray<string> Unreachable);

/// <summary>Whether the node can serve a CNI ADD.</summary>
/// <param name="Code">0 ready; 50 not ready; 51 not ready and existing pods are affected (CNI SPEC 1.1, STATUS).</param>
/// <param name="Reasons">Empty if and only if ready.</param>
public sealed record ReadinessInfo(bool Ready, int Code, ImmutableArray<string> Reasons)
{
    public static ReadinessInfo Ok { get; } = new(true, 0, []);
}

/// <summary>The integration bridge as it is configured.</summary>
/// <param name="OverlayPort">The UDP port; 0 for GRE.</param>
public sealed record BridgeInfo(
    string Bridge, string DatapathType, string Overlay, int OverlayPort, Vni Vni, int MtuBytes, int PipelineVersion);

/// <summary>The agent's session with Open vSwitch.</summary>
/// <param name="Version">Null while it is not known.</param>
/// <param name="IsInSync">Whether ports and flows have been reconciled since the session began.</param>
public sealed record OvsSessionInfo(bool Connected, string? Version, [property: JsonPropertyName("inStep")] bool IsInSync);

/// <summary>The node's journal. An ordering is an event's position in it.</summary>
/// <param name="DroppedThrough">The retention horizon: events up to this ordering may have been dropped. 0 if the journal is complete.</param>
/// <param name="Failure">Why the journal could not be read; the numbers are 0 then.</param>
public sealed record JournalRangeInfo(
    string Path,
    long SizeBytes,
    long FirstOrdering,
    DateTimeOffset? FirstTime,
    long LastOrdering,
    DateTimeOffset? LastTime,
    long DroppedThrough,
    string? Failure);

/// <summary>The state of the node's connection to the cluster store.</summary>
/// <param name="LastContact">The last successful exchange; null if there was none since the start.</param>
/// <param name="Singleton">The last known host of the cluster singletons.</param>
public sealed record ClusterStoreInfo(string Store, bool Reachable, DateTimeOffset? LastContact, NodeName? Singleton);
