using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>Errors of one kind that the network stack of a pod or a node reported within a period. Its JSON is a storage format.</summary>
/// <param name="Address">An address of the pod; null for the node's own network.</param>
public sealed record NetworkError(NetworkErrorKind Kind, IpAddress? Address, DateTimeOffset First, DateTimeOffset Last, long Count)
{
    /// <summary>The destination that the pod connected to, if the error concerns one.</summary>
    public IpAddress? Peer { get; init; }

    /// <summary>The server's port; 0 if it is not known.</summary>
    public ushort Port { get; init; }

    public long Limit { get; init; }

    /// <summary>The source address of an ICMP error.</summary>
    public IpAddress? Sender { get; init; }

    /// <summary>The IP protocol of packets that the bridge dropped.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public byte Protocol { get; init; }
}

[JsonConverter(typeof(JsonStringEnumConverter<NetworkErrorKind>))]
public enum NetworkErrorKind
{
    /// <summary>A listening socket's queue was full. The limit is its backlog.</summary>
    [JsonStringEnumMemberName("acceptQueueFull")]
    AcceptQueueFull = 1,

    /// <summary>Received data stayed unread for seconds.</summary>
    [JsonStringEnumMemberName("notReading")]
    NotReading,

    /// <summary>Open connections to one peer used all source ports. The limit is their number.</summary>
    [JsonStringEnumMemberName("sourcePortsOpen")]
    SourcePortsOpen,

    /// <summary>The same, mostly with connections in the state TIME_WAIT.</summary>
    [JsonStringEnumMemberName("sourcePortsClosed")]
    SourcePortsClosed,

    /// <summary>There was no route to an IPv4 destination.</summary>
    [JsonStringEnumMemberName("noRouteV4")]
    NoRouteV4,

    /// <summary>There was no route to an IPv6 destination.</summary>
    [JsonStringEnumMemberName("noRouteV6")]
    NoRouteV6,

    /// <summary>The stack discarded datagrams that were sent, as it does when its own firewall drops them.</summary>
    [JsonStringEnumMemberName("sendsDiscarded")]
    SendsDiscarded,

    /// <summary>A UDP socket's receive buffer was full.</summary>
    [JsonStringEnumMemberName("datagramsDropped")]
    DatagramsDropped,

    /// <summary>Datagrams arrived for a closed port, as answers do after their client has given up.</summary>
    [JsonStringEnumMemberName("lateDatagrams")]
    LateDatagrams,

    /// <summary>TCP or UDP packets arrived with a wrong checksum.</summary>
    [JsonStringEnumMemberName("badChecksum")]
    BadChecksum,

    /// <summary>The reverse path filter dropped packets.</summary>
    [JsonStringEnumMemberName("reversePath")]
    ReversePath,

    /// <summary>Fragments could not be reassembled.</summary>
    [JsonStringEnumMemberName("reassembly")]
    Reassembly,

    /// <summary>TCP ran out of memory.</summary>
    [JsonStringEnumMemberName("socketMemory")]
    SocketMemory,

    /// <summary>A pod with a listening socket sent resets.</summary>
    [JsonStringEnumMemberName("resetsSent")]
    ResetsSent,

    /// <summary>Connections were reset while the node was too busy to read each closed socket.</summary>
    [JsonStringEnumMemberName("unsampledResets")]
    UnsampledResets,

    /// <summary>The sockets could not be read.</summary>
    [JsonStringEnumMemberName("noSockets")]
    NoSockets,

    /// <summary>Connections to a loopback address failed. The limit is 1 if the port has a listening socket with another address.</summary>
    [JsonStringEnumMemberName("localhost")]
    Localhost,

    /// <summary>An attempt to an address outside the pod network got no answer, and the host's conntrack has no entry for it.</summary>
    [JsonStringEnumMemberName("notForwarded")]
    NotForwarded,

    /// <summary>The same with an entry, so the host sent it on. The sender is the address that it had then.</summary>
    [JsonStringEnumMemberName("forwarded")]
    Forwarded,

    /// <summary>The host received the answer to such an attempt, and the pod did not acknowledge it.</summary>
    [JsonStringEnumMemberName("replyLost")]
    ReplyLost,

    /// <summary>An attempt was answered by ICMP "network unreachable".</summary>
    [JsonStringEnumMemberName("icmpNoRoute")]
    IcmpNoRoute,

    /// <summary>The same with "host unreachable" or "address unreachable".</summary>
    [JsonStringEnumMemberName("icmpHostUnreachable")]
    IcmpHostUnreachable,

    /// <summary>The same with "port unreachable".</summary>
    [JsonStringEnumMemberName("icmpPortUnreachable")]
    IcmpPortUnreachable,

    /// <summary>The same with "administratively prohibited".</summary>
    [JsonStringEnumMemberName("icmpProhibited")]
    IcmpProhibited,

    /// <summary>The bridge dropped a pod's packets to a multicast or broadcast address, which is the peer.</summary>
    [JsonStringEnumMemberName("multicast")]
    Multicast,

    /// <summary>The bridge dropped a pod's packets whose source, the sender, is not the pod's address.</summary>
    [JsonStringEnumMemberName("foreignSource")]
    ForeignSource,
}
