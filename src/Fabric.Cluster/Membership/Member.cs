using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A node in the <c>membership</c> stream.</summary>
/// <param name="Uid">Random, and kept in the node's state directory. A reinstalled machine has the same name, but another uid.</param>
/// <param name="Incarnation">Grows with each start of its agent.</param>
/// <param name="EventLevel">The highest event format level that its release can read (<see cref="EventCatalog.Level"/>).</param>
/// <param name="IsDrained">Whether it refuses new pods. This survives restarts.</param>
/// <param name="Since">When it entered its present state.</param>
/// <param name="ObjectUid">The uid of its Node object in Kubernetes; null without Kubernetes.</param>
public sealed record Member(
    NodeName Node,
    [property: Redact(Sensitive.Uid)] string Uid,
    long Incarnation,
    ImmutableArray<IpAddress> UnderlayAddresses,
    ImmutableArray<IpAddress> Vteps,
    [property: Redact(Sensitive.Identifier)] string Version,
    int EventLevel,
    bool IsDrained,
    MemberState State,
    string Reason,
    DateTimeOffset Since,
    [property: Redact(Sensitive.Uid)] string? ObjectUid = null)
{
    public NodeRef Ref => new(Node, Uid);
}

/// <summary>A member's state, named as in Akka.Cluster.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<MemberState>))]
public enum MemberState
{
    [JsonStringEnumMemberName("joining")]
    Joining,

    [JsonStringEnumMemberName("up")]
    Up,

    /// <summary>The node's agent does not renew the lease. Its data path is assumed to work.</summary>
    [JsonStringEnumMemberName("unreachable")]
    Unreachable,

    /// <summary>It is drained, or its agent is stopping; its pods are reachable.</summary>
    [JsonStringEnumMemberName("leaving")]
    Leaving,

    /// <summary>Its agent stopped gracefully and its pods are reachable, or another node has taken its name.</summary>
    [JsonStringEnumMemberName("down")]
    Down,

    /// <summary>No longer a member; nothing is forwarded to it.</summary>
    [JsonStringEnumMemberName("removed")]
    Removed,
}

/// <summary>A uid that is no longer a member: it was removed, or another host has its name.</summary>
/// <param name="Incarnation">Its last known incarnation. A removed uid can join again only with a higher one.</param>
/// <param name="State"><see cref="MemberState.Removed"/>, or <see cref="MemberState.Down"/> if it was replaced.</param>
/// <param name="FreesCidrs">Whether its addresses are confirmed to be unused, so that its CIDRs can be released.</param>
/// <param name="ObjectUid">The uid of its Node object in Kubernetes; null without Kubernetes.</param>
public sealed record FormerMember(
    NodeName Node, [property: Redact(Sensitive.Uid)] string Uid, long Incarnation, MemberState State, bool FreesCidrs, string Reason, DateTimeOffset Since,
    [property: Redact(Sensitive.Uid)] string? ObjectUid = null)
{
    public NodeRef Ref => new(Node, Uid);
}
