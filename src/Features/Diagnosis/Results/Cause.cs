using System.Text.Json.Serialization;

namespace Fabric.Diagnosis;

/// <summary>The causes of a failed connection that <c>fabric why</c> tells apart.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<Cause>))]
public enum Cause
{
    /// <summary>A network policy denies the connection.</summary>
    [JsonStringEnumMemberName("policy")]
    Policy,

    /// <summary>An OpenFlow flow that belongs to no policy drops the packet.</summary>
    [JsonStringEnumMemberName("dropped")]
    Dropped,

    [JsonStringEnumMemberName("noService")]
    NoService,

    [JsonStringEnumMemberName("noEndpoint")]
    NoEndpoint,

    [JsonStringEnumMemberName("wrongPort")]
    WrongPort,

    [JsonStringEnumMemberName("sourceRange")]
    SourceRange,

    /// <summary>The Service proxy's behavior does not match the Service.</summary>
    [JsonStringEnumMemberName("proxy")]
    Proxy,

    [JsonStringEnumMemberName("noPod")]
    NoPod,

    [JsonStringEnumMemberName("noListener")]
    NoListener,

    [JsonStringEnumMemberName("refused")]
    Refused,

    [JsonStringEnumMemberName("noAnswer")]
    NoAnswer,

    [JsonStringEnumMemberName("unreachable")]
    Unreachable,

    /// <summary>The resolver answers with an error.</summary>
    [JsonStringEnumMemberName("lookup")]
    Lookup,

    [JsonStringEnumMemberName("nodeDown")]
    NodeDown,

    [JsonStringEnumMemberName("brokenPath")]
    BrokenPath,

    [JsonStringEnumMemberName("mtu")]
    Mtu,

    [JsonStringEnumMemberName("switchDown")]
    SwitchDown,

    [JsonStringEnumMemberName("conntrackFull")]
    ConntrackFull,

    /// <summary>Established connections are reset.</summary>
    [JsonStringEnumMemberName("reset")]
    Reset,

    /// <summary>The server closes connections without a reply.</summary>
    [JsonStringEnumMemberName("closed")]
    Closed,

    /// <summary>The server accepts connections, and does not reply.</summary>
    [JsonStringEnumMemberName("noReply")]
    NoReply,

    /// <summary>Established connections make no progress.</summary>
    [JsonStringEnumMemberName("stalled")]
    Stalled,

    /// <summary>The server's accept queue is full.</summary>
    [JsonStringEnumMemberName("acceptQueue")]
    AcceptQueue,

    /// <summary>The client has no source port left.</summary>
    [JsonStringEnumMemberName("sourcePorts")]
    SourcePorts,

    /// <summary>Attempts fail in the client's own network stack.</summary>
    [JsonStringEnumMemberName("insidePod")]
    InsidePod,

    /// <summary>The client's resolver does not know the cluster's names.</summary>
    [JsonStringEnumMemberName("dnsPolicy")]
    DnsPolicy,

    /// <summary>The client dials another address than the destination's, and fails there.</summary>
    [JsonStringEnumMemberName("otherAddress")]
    OtherAddress,

    /// <summary>Another program's route or routing rule on a node diverts the pod's packets.</summary>
    [JsonStringEnumMemberName("routeConflict")]
    RouteConflict,

    /// <summary>The TLS handshake fails.</summary>
    [JsonStringEnumMemberName("tls")]
    Tls,

    /// <summary>The server answers with an error.</summary>
    [JsonStringEnumMemberName("application")]
    Application,

    /// <summary>The path loses a share of all packets.</summary>
    [JsonStringEnumMemberName("packetLoss")]
    PacketLoss,
}
