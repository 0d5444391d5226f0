using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A change of a node's own links, addresses, routes or neighbors. Fabric's devices and the routes to pods are left out.</summary>
/// <param name="Device">Null for a routing rule, and for a route without a device.</param>
public sealed record HostChange(DateTimeOffset At, HostChangeKind Kind, [property: Redact(Sensitive.Name)] string? Device)
{
    /// <summary>The address that was added or removed, or the neighbor's.</summary>
    public IpAddress? Address { get; init; }

    /// <summary>The destinations that it concerns: a route's or a rule's, or those that have been routed through the link.</summary>
    public ImmutableArray<Cidr>? Prefixes { get; init; }

    public IpAddress? Gateway { get; init; }

    public MacAddress? Mac { get; init; }

    public MacAddress? FormerMac { get; init; }

    /// <summary>Whether the neighbor entry was set by hand.</summary>
    public bool IsPermanent { get; init; }

    /// <summary>The new MTU, or the number of errors.</summary>
    public long Value { get; init; }

    /// <summary>A routing rule, as <c>ip rule</c> prints it.</summary>
    public string? Rule { get; init; }

    public bool Concerns(IpAddress destination) => Prefixes?.Any(prefix => prefix.Contains(destination)) == true;

    public override string ToString() => Kind switch
    {
        HostChangeKind.LinkDown => $"the link {Device} went down",
        HostChangeKind.LinkUp => $"the link {Device} came up",
        HostChangeKind.LinkErrors => $"the link {Device} counted {DiagnosisText.Count(Value, "error")}",
        HostChangeKind.MtuChanged => $"the MTU of {Device} was set to {Value}",
        HostChangeKind.AddressAdded => $"the address {Address} was added to {Device}",
        HostChangeKind.AddressRemoved => $"the address {Address} was removed from {Device}",
        HostChangeKind.RouteAdded => $"{DescribeRoute()} was added",
        HostChangeKind.RouteRemoved => $"{DescribeRoute()} was removed",
        HostChangeKind.NeighborMoved => $"the MAC address of {Address} on {Device} changed {(FormerMac is null ? "" : $"from {FormerMac} ")}to {Mac}",
    };

    private string DescribeRoute() => Rule is not null ? $"the routing rule \"{Rule}\""
        : $"the route {Prefixes?.FirstOrDefault()}{(Gateway is null ? "" : $" via {Gateway}")}{(Device is null ? "" : $" dev {Device}")}";
}

[JsonConverter(typeof(JsonStringEnumConverter<HostChangeKind>))]
public enum HostChangeKind
{
    [JsonStringEnumMemberName("linkDown")]
    LinkDown = 1,

    [JsonStringEnumMemberName("linkUp")]
    LinkUp,

    [JsonStringEnumMemberName("linkErrors")]
    LinkErrors,

    [JsonStringEnumMemberName("mtuChanged")]
    MtuChanged,

    [JsonStringEnumMemberName("addressAdded")]
    AddressAdded,

    [JsonStringEnumMemberName("addressRemoved")]
    AddressRemoved,

    /// <summary>A route or a routing rule.</summary>
    [JsonStringEnumMemberName("routeAdded")]
    RouteAdded,

    [JsonStringEnumMemberName("routeRemoved")]
    RouteRemoved,

    /// <summary>A neighbor got another MAC address, or a permanent entry.</summary>
    [JsonStringEnumMemberName("neighborMoved")]
    NeighborMoved,
}

/// <summary>The result of a series of pings on the pods' path to another node.</summary>
public sealed record PathLoss(DateTimeOffset At, NodeName Peer, bool IsV6, int Sent, int Lost);
