using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A fault of a node, or of its path to another node.</summary>
/// <param name="Peer">The other node; null for a fault of the observing node.</param>
/// <param name="To">Null if it is ongoing.</param>
/// <param name="Detail">What was measured, as a sentence.</param>
/// <param name="IsV6">For a path, the family of the pods' packets.</param>
/// <param name="Command">A command that remedies it on the node.</param>
public sealed record NodeFault(
    FaultKind Kind, DateTimeOffset From, string Detail, NodeName? Peer = null, bool IsV6 = false, DateTimeOffset? To = null, string? Command = null)
{
    [JsonIgnore]
    public Period Period => new(From, To ?? DateTimeOffset.MaxValue);

    /// <summary>At most one fault per key is active at a time.</summary>
    [JsonIgnore]
    public string Key => KeyOf(Peer, IsV6);

    public static string KeyOf(NodeName? peer, bool isV6) => $"{peer}/{isV6}";
}

[JsonConverter(typeof(JsonStringEnumConverter<FaultKind>))]
public enum FaultKind
{
    /// <summary>Pings to the peer fail on both the pod network and the underlay.</summary>
    [JsonStringEnumMemberName("underlay")]
    Underlay,

    /// <summary>Pings succeed on the underlay, but fail on the pod network.</summary>
    [JsonStringEnumMemberName("overlay")]
    Overlay,

    /// <summary>Small pings succeed on the pod network, but MTU-sized ones fail.</summary>
    [JsonStringEnumMemberName("mtu")]
    Mtu,

    [JsonStringEnumMemberName("conntrack")]
    Conntrack,

    /// <summary>The agent lost its connection to Open vSwitch. This fault is read from the node's journal.</summary>
    [JsonStringEnumMemberName("switch")]
    Switch,

    /// <summary>The cluster's membership lists the peer as unreachable. It is read from the node's journal.</summary>
    [JsonStringEnumMemberName("member")]
    Member,
}

/// <summary>The listening TCP sockets of a pod, shortly after it refused a connection.</summary>
/// <param name="Pod">The address that refused.</param>
public sealed record ListenerScan(DateTimeOffset At, IpAddress Pod, ImmutableArray<Listener> Listeners);

public readonly record struct Listener(ushort Port, ListenerScope Scope);

/// <summary>Whether a listening socket accepts connections to the scanned address.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<ListenerScope>))]
public enum ListenerScope
{
    [JsonStringEnumMemberName("all")]
    All,

    [JsonStringEnumMemberName("loopback")]
    Loopback,

    /// <summary>The socket is bound to another address or IP family.</summary>
    [JsonStringEnumMemberName("other")]
    Other,
}
