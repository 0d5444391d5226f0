using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>The routing rules and tables of direct routing, which sends pods' packets to other nodes without encapsulation.</summary>
/// <remarks>
/// All packets to pods go into the bridge, except those that come out of it with <see cref="RoutingLayout.DirectMark"/>. These take a peer's address
/// as their next hop, or else the main table. So the main table has only the underlay's own routes, and nothing is copied from it that
/// could go stale.
/// </remarks>
public static class DirectRoutes
{
    internal const uint NeighborTable = 0xFAB0_0001, OversizeTable = 0xFAB0_0002, BridgeTable = 0xFAB0_0003;

    /// <summary>Before the rules of Fabric's other features.</summary>
    internal const uint NeighborPriority = 6_414, OversizePriority = 6_415, BridgePriority = 6_416;

    private static readonly uint[] s_tables = [NeighborTable, OversizeTable, BridgeTable];

    /// <returns>A sentence for each change.</returns>
    /// <exception cref="Linux.Netlink.NetlinkException">The kernel refuses.</exception>
    public static IReadOnlyList<string> Remove(RouteNetlink host)
    {
        ArgumentNullException.ThrowIfNull(host);
        var rules = ManagedRules(host);
        foreach (var family in rules.Select(rule => rule.Family).Distinct())
        {
            foreach (var table in s_tables)
                SyncTable(host, family, table, []);
        }
        foreach (var rule in rules)
            host.DeleteRule(rule);
        return rules.Count == 0 ? [] : ["routing rules for direct routing removed"];
    }

    internal static List<string> Reconcile(RouteNetlink host, RoutingHostSetup setup, IEnumerable<IpAddress> bypassed)
    {
        var (bridge, changes) = (setup.Bridge!, new List<string>());
        var gateway = host.FindLink(bridge.Gateway.Value)!.Index;
        var rules = ManagedRules(host);
        foreach (var podCidr in bridge.PodCidrs)
        {
            var family = podCidr.Network.NetFamily;
            var changed = SyncTable(host, family, BridgeTable, BridgeRoutes(setup, podCidr, gateway, bypassed))
                + SyncTable(host, family, OversizeTable, [PrepareOversizeRoute(host, podCidr, gateway, bridge.MtuBytes)])
                + SyncTable(host, family, NeighborTable, NeighborRoutes(host, setup, podCidr.IsV6));
            foreach (var missing in RulesOf(family).Except(rules))
            {
                host.AddRule(missing);
                changed++;
            }
            if (changed > 0)
                changes.Add($"{changed} {podCidr.Network.Family} routes and rules for direct routing changed");
        }
        return changes;
    }

    private static RoutingRule[] RulesOf(AddressFamily family) =>
    [
        RoutingRule.ForMark(family, NeighborPriority, RoutingLayout.DirectMark, NeighborTable),
        RoutingRule.ForMark(family, OversizePriority, RoutingLayout.OversizeMark, OversizeTable),
        RoutingRule.ForMark(family, BridgePriority, RoutingLayout.DirectMark, BridgeTable) with { IsInverted = true },
    ];

    private static List<RoutingRule> ManagedRules(RouteNetlink host) => host.ListOwnRules(rule => s_tables.Contains(rule.Table));

    /// <summary>The routes into the bridge. Those to Services have the tunnel's MTU too, because the host can't know which endpoint is chosen.</summary>
    private static IEnumerable<Route> BridgeRoutes(RoutingHostSetup setup, Cidr podCidr, int gateway, IEnumerable<IpAddress> bypassed)
    {
        var bridge = setup.Bridge!;
        var services = setup is { ServesHost: true, HostMtuBytes: not null } ? GatewayLayout.ServiceDestinations(bridge.ServiceCidrs ?? []) : [];
        var destinations = CidrSets.Subtract(bridge.ClusterCidrs.Concat(services).Append(podCidr).Distinct(), bypassed);
        return GatewayLayout.Routes([podCidr], destinations).Select(route => new Route
        {
            Destination = GatewayDevice.ToNetwork(route.Destination), Gateway = route.NextHop.ToIPAddress(), OnLink = true, LinkIndex = gateway,
            Source = route.Source.ToIPAddress(), MtuBytes = route.Destination == podCidr ? null : setup.HostMtuBytes,
        });
    }

    /// <summary>The route that sends oversize packets back to the bridge with the tunnel's MTU. Also sets its next hop's neighbor entry.</summary>
    private static Route PrepareOversizeRoute(RouteNetlink host, Cidr podCidr, int gateway, int mtuBytes)
    {
        var nextHop = IpAddress.Parse(podCidr.IsV6 ? "fe80::fab:4" : "169.254.1.4").ToIPAddress();
        var neighbor = new Neighbour { LinkIndex = gateway, Address = nextHop, Mac = RoutingMacs.Oversize.ToPhysical(), State = NeighbourStates.Permanent };
        if (!host.ListNeighbours(nextHop.AddressFamily, gateway)
            .Any(n => n.Address.Equals(nextHop) && n.State == neighbor.State && Equals(n.Mac, neighbor.Mac)))
            host.ReplaceNeighbour(neighbor);
        var defaultRoute = GatewayDevice.ToNetwork(new Cidr(podCidr.Network, 0));
        return new Route { Destination = defaultRoute, Gateway = nextHop, OnLink = true, LinkIndex = gateway, MtuBytes = mtuBytes };
    }

    private static IEnumerable<Route> NeighborRoutes(RouteNetlink host, RoutingHostSetup setup, bool isV6)
    {
        var subnets = new ConnectedSubnets(host);
        return
            from peer in setup.Peers.Values
            let hop = peer.Key is null ? subnets.NextHopTo(peer, isV6) : null
            where hop is not null
            from cidr in peer.PodCidrs.Concat(setup.Prefixes.ForNode(peer.Peer))
            where cidr.IsV6 == isV6
            select new Route { Destination = GatewayDevice.ToNetwork(cidr), Gateway = hop.Address.ToIPAddress(), LinkIndex = hop.LinkIndex };
    }

    /// <returns>The number of changes.</returns>
    private static int SyncTable(RouteNetlink host, AddressFamily family, uint table, IEnumerable<Route> routes)
    {
        var wanted = routes.Select(route => route with { Table = table }).DistinctBy(route => route.Destination).ToDictionary(route => route.Destination);
        var present = host.ListRoutes(family, table);
        Route[] stale = [.. present.Where(route => !wanted.ContainsKey(route.Destination))];
        Route[] missing = [.. wanted.Values.Except(present.Select(route => route with { Scope = null, Metric = null }))];
        Array.ForEach(missing, host.ReplaceRoute);
        foreach (var route in stale)
            host.DeleteRoute(route);
        return stale.Length + missing.Length;
    }
}
