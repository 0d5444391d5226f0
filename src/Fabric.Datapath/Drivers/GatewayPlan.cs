using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>The gateway device's addresses and routes on a host that may have foreign routes (those of other programs) into the cluster CIDRs.</summary>
/// <remarks>
/// Foreign routes are kept and take precedence. The gateway gets no address within a foreign connected subnet, because the node could then no longer
/// reach the host that has this address.
/// </remarks>
/// <param name="ForeignRoutes">The foreign routes into the cluster CIDRs.</param>
/// <param name="ForeignSubnets">The directly connected subnets among them, such as the pod subnet of a Linux bridge.</param>
internal sealed record GatewayPlan(
    ImmutableArray<GatewayLayout.Address> Addresses, ImmutableArray<(Cidr Destination, IpAddress NextHop, IpAddress Source)> Routes,
    ImmutableArray<Route> ForeignRoutes, ImmutableArray<Cidr> ForeignSubnets)
{
    /// <summary>The lowest priority, so that a foreign route wins as soon as it is added, and Fabric's applies again when it is deleted.</summary>
    public const uint Metric = uint.MaxValue;

    /// <param name="gateway">The gateway device's index: routes through it are Fabric's.</param>
    /// <param name="existing">The routes of the main table.</param>
    /// <param name="extra">Destinations that features route to the gateway.</param>
    /// <param name="bypassed">Addresses that the routes leave out.</param>
    public static GatewayPlan Of(ImmutableArray<Cidr> podCidrs, ImmutableArray<Cidr> clusterCidrs, int gateway, IReadOnlyList<Route> existing,
        IEnumerable<Cidr> extra, IEnumerable<IpAddress> bypassed)
    {
        ImmutableArray<Route> foreign = [.. existing.Where(r => r.LinkIndex != gateway && Overlaps(clusterCidrs, r))];
        ImmutableArray<Cidr> subnets = [.. foreign.Where(IsConnectedRoute).Select(DestinationOf).Distinct().Order()];
        ImmutableArray<GatewayLayout.Address> addresses = [.. GatewayLayout.Addresses(podCidrs).Where(a => !subnets.Any(l => l.Contains(a.Value)))];
        // If a foreign route via a router covers a local pod CIDR, add a route for that CIDR, so that local pods stay reachable.
        var shadowedCidrs = podCidrs.Where(block => foreign.Any(o => !IsConnectedRoute(o) && DestinationOf(o).Contains(block)));
        ImmutableArray<Cidr> ranges = [.. clusterCidrs, .. shadowedCidrs, .. extra];
        // A foreign route within a range keeps its addresses already, and the smaller routes around one of them would override it.
        var winning = existing.Where(r => r.LinkIndex != gateway).Select(DestinationOf).Where(route => ranges.Any(range => range.Contains(route))).ToList();
        var endangered = bypassed.Where(address => ranges.Any(range => range.Contains(address)) && !winning.Exists(route => route.Contains(address)));
        var destinations = CidrSets.Subtract(ranges, endangered);
        return new GatewayPlan(addresses,
            [.. GatewayLayout.Routes(podCidrs, destinations).Where(r => addresses.Any(a => a.Value == r.Source))], foreign, subnets);
    }

    public static Cidr DestinationOf(Route route) => route.Destination.ToCidr();

    /// <summary>Whether a route is within a cluster CIDR. A wider route counts only if it is connected, and its source address is in one.</summary>
    private static bool Overlaps(ImmutableArray<Cidr> clusterCidrs, Route route) =>
        route.Kind is RouteKind.Unicast or RouteKind.Blackhole or RouteKind.Unreachable or RouteKind.Prohibit
        && clusterCidrs.Any(c => c.Contains(DestinationOf(route))
            || IsConnectedRoute(route) && route.Source is { } source && c.Contains(IpAddress.From(source)));

    private static bool IsConnectedRoute(Route route) => route is { Kind: RouteKind.Unicast, Gateway: null, LinkIndex: not 0 };
}
