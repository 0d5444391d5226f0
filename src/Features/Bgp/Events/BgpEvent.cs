using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>A change of the configuration or the reported state of this node's BGP speaker. Events never contain passwords.</summary>
public abstract record BgpEvent : FeatureEvent
{
    public const string StreamKind = "node-bgp";

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);
}

/// <summary>A session was added or removed, or its state or learned routes changed.</summary>
public sealed record BgpSessionChanged(BgpSession Session, bool IsRemoved) : BgpEvent
{
    public override string Summarize() => $"the BGP session with {Session} is " + (IsRemoved ? "removed"
        : $"{Session.State}{(Session.Reason is { } reason ? $": {reason}" : "")}{(Session.LearnedCount > 0 ? $", routes learned: {Session.LearnedCount}" : "")}");
}

/// <param name="Exports">The new combinations of peers and attributes that these routes refer to.</param>
/// <param name="Advertised">New routes, and changed ones.</param>
public sealed record BgpRoutesChanged(ImmutableArray<BgpExport> Exports, ImmutableArray<BgpRoute> Advertised, ImmutableArray<BgpWithdrawal> Withdrawn)
    : BgpEvent, IBatchEvent
{
    /// <param name="subject">A route's prefix.</param>
    public IEvent Narrow(string subject) => Narrow(prefix => $"{prefix}" == subject) ?? this;

    /// <summary>The part of the event that has some of its routes; null if it has none of them.</summary>
    public BgpRoutesChanged? Narrow(Func<Cidr, bool> isWanted) =>
        (this with { Advertised = [.. Advertised.Where(r => isWanted(r.Prefix))], Withdrawn = [.. Withdrawn.Where(w => isWanted(w.Prefix))] })
            is var part and not { Advertised: [], Withdrawn: [] } ? part : null;

    public override string Summarize() => string.Join("; ", (string[])
    [
        .. Advertised.IsEmpty ? [] : (string[])[$"BGP advertises {JoinTruncated(Advertised, ", ")}"],
        .. Withdrawn.IsEmpty ? [] : (string[])[$"BGP withdraws {JoinTruncated(Withdrawn, ", ")}"],
    ]);
}

/// <param name="Name">The name of the BGPPeer.</param>
/// <param name="Neighbor">The router's address, or the interface of an unnumbered session.</param>
/// <param name="PeerAsn">Null accepts any external AS.</param>
/// <param name="State">Established or Down; Unknown while the speaker does not answer.</param>
/// <param name="Reason">Why it is not established.</param>
/// <param name="Bfd">up, down or init; null without BFD.</param>
/// <param name="Learned">The first <see cref="MaxLearned"/> of the routes that the node has accepted.</param>
public sealed record BgpSession(string Name, string Neighbor, uint? PeerAsn, uint LocalAsn, [property: Redact(Sensitive.Identifier)] string State,
    string? Reason, [property: Redact(Sensitive.Identifier)] string? Bfd,
    int LearnedCount, ImmutableArray<Cidr> Learned, DateTimeOffset Since)
{
    public const string Established = "Established", Unknown = "Unknown";

    public const int MaxLearned = 100;

    [JsonIgnore]
    public bool IsEstablished => State == Established;

    public override string ToString() => $"{Name} ({Neighbor}{(PeerAsn is { } asn ? $", AS {asn}" : "")})";
}

/// <param name="Owner">The object that owns the address, such as <c>Service shop/web</c>.</param>
/// <param name="Export">The <see cref="BgpExport.Tag"/> of its peers and attributes.</param>
public sealed record BgpRoute(
    Cidr Prefix, BgpRouteKind Kind, [property: JsonPropertyName("because"), Redact(Sensitive.Description)] string Owner, uint Export)
{
    public override string ToString() => $"{Prefix} of {Owner}";
}

/// <summary>A withdrawn prefix, and the reason for its withdrawal.</summary>
public sealed record BgpWithdrawal(Cidr Prefix, [property: JsonPropertyName("because"), Redact(Sensitive.Description)] string Reason)
{
    public override string ToString() => $"{Prefix} ({Reason})";
}

/// <summary>Which routers get a route, and with which attributes. Many routes share one.</summary>
/// <param name="Tag">The id by which routes refer to it: a hash of the other fields.</param>
/// <param name="Advertisements">The names of the BGPAdvertisements that select the route.</param>
/// <param name="Targets">Empty if the host's own routing daemon takes the route from a kernel table.</param>
public sealed record BgpExport(uint Tag, ImmutableArray<string> Advertisements, ImmutableArray<BgpTarget> Targets);

/// <param name="Session">The <see cref="BgpSession.Name"/>.</param>
/// <param name="Communities">Standard ones as <c>A:B</c>, large ones as <c>A:B:C</c>.</param>
/// <param name="Prepend">The AS numbers to prepend to the AS path.</param>
public sealed record BgpTarget(string Session, ImmutableArray<string> Communities, uint? LocalPreference, ImmutableArray<uint> Prepend)
{
    /// <summary>Formats the attributes for display; empty if there are none.</summary>
    public string FormatAttributes() => string.Join(", ", ((string?[])
    [
        Communities.IsEmpty ? null : $"communities {string.Join(' ', Communities)}",
        LocalPreference is { } preference ? $"local preference {preference}" : null,
        Prepend.IsEmpty ? null : $"prepend {string.Join(' ', Prepend)}",
    ]).OfType<string>());
}

/// <summary>The kind of address that a route is for. The names are those of a BGPAdvertisement's <c>spec.advertise</c>.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<BgpRouteKind>))]
public enum BgpRouteKind
{
    PodCIDR,
    LoadBalancerIP,
    ExternalIP,
    ClusterIP,
    EgressIP,
    PodIPPool,
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(BgpSessionChanged))]
[JsonSerializable(typeof(BgpRoutesChanged))]
public sealed partial class BgpJson : JsonSerializerContext;

public static class BgpRouteKinds
{
    /// <summary>The kind of the addresses of <see cref="IEgressIpState"/>.</summary>
    public const BgpRouteKind EgressIP = BgpRouteKind.EgressIP;

    /// <summary>Whether addresses of this kind are virtual IPs from an address pool.</summary>
    public static bool IsPoolAddress(this BgpRouteKind kind) => kind is BgpRouteKind.LoadBalancerIP or EgressIP;

    public static bool IsServiceAddress(this BgpRouteKind kind) => kind is not (BgpRouteKind.PodCIDR or BgpRouteKind.PodIPPool or EgressIP);
}
