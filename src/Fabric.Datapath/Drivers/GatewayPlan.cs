using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>The gateway device's addresses and routes on a machine where others may have routes into the cluster CIDRs too.</summary>
/// <remarks>
/// Nothing is taken from them. Their routes stay and go first. On a LAN of theirs no address becomes the node's own, because the node would then never
/// send to whoever has it there.
/// </remarks>
/// <param name="Others">Their routes to addresses of the cluster.</param>
/// <param name="Lans">The destinations of those that have their machines on the link itself, such as the pods of a Linux bridge.</param>
internal sealed record GatewayPlan(
    ImmutableArray<GatewayShape.Address> Addresses, ImmutableArray<(Cidr Destination, IpAddress NextHop, IpAddress Source)> Routes,
    ImmutableArray<Route> Others, ImmutableArray<Cidr> Lans)
{
    /// <summary>The last to be asked. So a route that comes later wins at once, and one that goes leaves the way to Fabric's.</summary>
    public const uint Metric = uint.MaxValue;

    /// <param name="gateway">The gateway device's index: routes through it are Fabric's.</param>
    /// <param name="there">The routes of the main table.</param>
    /// <param name="further">Destinations that features route to the gateway.</param>
    public static GatewayPlan Of(
        ImmutableArray<Cidr> podCidrs, ImmutableArray<Cidr> clusterCidrs, int gateway, IEnumerable<Route> there, params IEnumerable<Cidr> further)
    {
        ImmutableArray<Route> others = [.. there.Where(r => r.LinkIndex != gateway && LeadsInto(clusterCidrs, r))];
        ImmutableArray<Cidr> lans = [.. others.Where(IsLan).Select(DestinationOf).Distinct().Order()];
        ImmutableArray<GatewayShape.Address> addresses = [.. GatewayShape.Addresses(podCidrs).Where(a => !lans.Any(l => l.Contains(a.Value)))];
        // A router can't know this node's pods better than the node.
        var own = podCidrs.Where(block => others.Any(o => !IsLan(o) && DestinationOf(o).Contains(block)));
        return new GatewayPlan(addresses,
            [.. GatewayShape.Routes(podCidrs, [.. clusterCidrs, .. own, .. further]).Where(r => addresses.Any(a => a.Value == r.Source))], others, lans);
    }

    public static Cidr DestinationOf(Route route) => new(IpAddress.From(route.Destination.BaseAddress), route.Destination.PrefixLength);

    /// <summary>A wider route leads into them only if the node itself has an address of the cluster there.</summary>
    private static bool LeadsInto(ImmutableArray<Cidr> clusterCidrs, Route route) =>
        route.Kind is RouteKind.Unicast or RouteKind.Blackhole or RouteKind.Unreachable or RouteKind.Prohibit
        && clusterCidrs.Any(c => c.Contains(DestinationOf(route)) || IsLan(route) && route.Source is { } own && c.Contains(IpAddress.From(own)));

    private static bool IsLan(Route route) => route is { Kind: RouteKind.Unicast, Gateway: null, LinkIndex: not 0 };
}
