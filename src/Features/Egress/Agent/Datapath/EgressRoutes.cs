using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;

namespace Fabric.Egress.Agent;

/// <summary>Routes packets with an egress IP through the interface that announces this IP, where that is not the interface of the default route.</summary>
/// <remarks>
/// The host routes a packet before it translates its source, so a rule selects it by its mark. The rule's table has copies of the interface's routes. A
/// destination that none of them matches is left to the main table.
/// </remarks>
public static class EgressRoutes
{
    /// <summary>The routing rules' priority: ahead of the main table's rule, and of those that <c>ip rule add</c> numbers downward from there.</summary>
    internal const uint Priority = 6_417;

    /// <summary>An interface's table has this number plus the interface's index.</summary>
    internal const uint FirstTable = 0xFAB1_0000;

    /// <summary>RTPROT_STATIC in rtnetlink(7).</summary>
    private const byte StaticProtocol = 4;

    /// <summary>Makes rules and tables match these egress IPs. Without any, all are removed.</summary>
    /// <returns>A description of each change.</returns>
    /// <exception cref="Linux.Netlink.NetlinkException">The kernel refuses.</exception>
    public static IReadOnlyList<string> Reconcile(RouteNetlink host, IReadOnlyCollection<NodeEgress> egress)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentNullException.ThrowIfNull(egress);
        var actual = host.ListOwnRules(r => r is { Priority: Priority, Table: > FirstTable });
        var desired = egress.Count == 0 ? [] : RulesFor(host, egress);
        var changes = new List<string>();
        // Tables are found only through their rules. So a rule is added before its table's routes, and deleted after them.
        foreach (var rule in desired.Except(actual))
        {
            host.AddRule(rule);
            changes.Add($"routing rule for egress mark 0x{rule.Mark:x} added");
        }
        foreach (var (family, table) in actual.Concat(desired).Select(r => (r.Family, r.Table)).Distinct())
            SyncTable(host, family, table, desired.Any(r => (r.Family, r.Table) == (family, table)) ? RoutesFor(host, family, table) : []);
        foreach (var rule in actual.Except(desired))
        {
            host.DeleteRule(rule);
            changes.Add($"routing rule for egress mark 0x{rule.Mark:x} removed");
        }
        return changes;
    }

    private static List<RoutingRule> RulesFor(RouteNetlink host, IReadOnlyCollection<NodeEgress> egress)
    {
        var devices = host.ListAddresses().Where(ManagedAddress.IsVirtualIp).ToLookup(a => a.Address, a => a.LinkIndex);
        return
        [
            .. from family in egress.GroupBy(e => e.Address.AddressFamily)
               let defaultLink = host.ListRoutes(family.Key).Where(r => r.Destination.PrefixLength == 0).MinBy(r => r.Metric ?? 0)?.LinkIndex
               from egressIp in family
               from device in devices[egressIp.Address].Select(host.FindLink).OfType<Link>().Take(1)
               let link = ManagedAddress.AnnouncingIndexOf(device)
               where link != defaultLink
               select RoutingRule.ForMark(family.Key, Priority, egressIp.Mark, FirstTable + (uint)link),
        ];
    }

    /// <summary>The routes to copy into an interface's table.</summary>
    /// <remarks>A host with source-based routing has the interface's default route in a separate table, so default routes are taken from any table.</remarks>
    private static List<Route> RoutesFor(RouteNetlink host, AddressFamily family, uint table)
    {
        var link = (int)(table - FirstTable);
        return
        [
            .. host.ListRoutes(family, table: null, link)
                .Where(r => r.LinkIndex == link && r.Kind == RouteKind.Unicast && r.Table != table
                    && (r.Table == Route.MainTable || r.Destination.PrefixLength == 0))
                .OrderBy(r => r.Table != Route.MainTable).ThenBy(r => r.Metric ?? 0).DistinctBy(r => r.Destination)
                .Select(r => r with { Table = table, Protocol = StaticProtocol, Source = null }),
        ];
    }

    private static void SyncTable(RouteNetlink host, AddressFamily family, uint table, List<Route> desired)
    {
        var actual = host.ListRoutes(family, table);
        foreach (var route in actual.Except(desired))
            host.DeleteRoute(route);
        // A gateway must be reachable before a route can name it.
        foreach (var route in desired.Except(actual).OrderBy(r => r.Gateway is not null))
            host.ReplaceRoute(route);
    }
}
