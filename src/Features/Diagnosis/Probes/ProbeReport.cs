using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The results of the experiments of <c>fabric why --probe</c>, from one client address. It has no byte of any payload.</summary>
/// <param name="Lookups">The pod's own resolvers first, and then the pods behind them.</param>
/// <param name="Connections">To the dialled address, and to each endpoint.</param>
/// <param name="Hops">The routers on the way to the dialled address that answered.</param>
/// <param name="Observed">The connections that the client itself opened meanwhile.</param>
public sealed record ProbeReport(IpAddress Source, ImmutableArray<LookupProbe> Lookups, ImmutableArray<ConnectProbe> Connections,
    ImmutableArray<HopProbe> Hops, MtuProbe? Mtu, TlsProbe? Tls, ImmutableArray<ObservedConnection> Observed, ImmutableArray<FirewallDrop> Drops);

[JsonConverter(typeof(JsonStringEnumConverter<ProbeOutcome>))]
public enum ProbeOutcome
{
    [JsonStringEnumMemberName("answered")]
    Answered,

    [JsonStringEnumMemberName("refused")]
    Refused,

    [JsonStringEnumMemberName("unanswered")]
    Unanswered,

    /// <summary>An ICMP error came back.</summary>
    [JsonStringEnumMemberName("unreachable")]
    Unreachable,

    /// <summary>The client's own kernel did not send it.</summary>
    [JsonStringEnumMemberName("notSent")]
    NotSent,
}

/// <summary>A name with the pod's search list, at one resolver.</summary>
/// <param name="Name">The full name that had addresses, or else the name as it was given.</param>
/// <param name="Error">As in <see cref="FailedLookup"/>; null if the name has addresses, or the resolver did not answer.</param>
/// <param name="IsReplica">Whether the resolver is a pod behind the address that the client asks.</param>
public sealed record LookupProbe(
    IpAddress Resolver, ProbeOutcome Outcome, string Name, string? Error, ImmutableArray<IpAddress> Addresses, long Milliseconds, bool IsReplica)
{
    /// <summary>An earlier name of the search list that got no answer, or an error other than NXDOMAIN. A client waits for it, or gives up.</summary>
    public string? Obstacle { get; init; }
}

/// <summary>A TCP handshake.</summary>
public sealed record ConnectProbe(IpAddress Address, ushort Port, ProbeOutcome Outcome, long Milliseconds)
{
    public NetworkErrorKind? IcmpError { get; init; }

    public IpAddress? IcmpSender { get; init; }
}

public sealed record HopProbe(int Distance, IpAddress Router);

/// <summary>Pings of rising sizes that must not be fragmented.</summary>
/// <param name="LargestBytes">0 if even the smallest got no reply.</param>
/// <param name="ReportedBytes">The MTU in a router's ICMP error, from which the client learns it.</param>
public sealed record MtuProbe(IpAddress Address, int InterfaceBytes, int LargestBytes, int? ReportedBytes)
{
    [JsonIgnore]
    public bool LosesLargePackets => LargestBytes > 0 && LargestBytes < InterfaceBytes && ReportedBytes is null;
}

/// <summary>A TLS handshake without a request.</summary>
/// <param name="Reply">The class of the server's first bytes.</param>
public sealed record TlsProbe(Payload Reply, CertificateFacts? Certificate, bool AsksForClientCertificate);

/// <param name="Names">A few of the names and addresses that it is valid for.</param>
/// <param name="MatchesName">Null if the name that the client uses is not known.</param>
public sealed record CertificateFacts(DateTimeOffset NotBefore, DateTimeOffset NotAfter, string Issuer, ImmutableArray<string> Names, bool? MatchesName);
