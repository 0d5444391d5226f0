using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>The nft rules that pass a direct packet on only if its interface routes to its source (strict reverse path forwarding, RFC 3704).</summary>
internal static class ReversePathFilter
{
    private const string Lookup = "fib saddr . mark . iif oif exists";

    private static readonly Lazy<bool> s_hasLookup = new(HasLookup);

    /// <param name="verdict">What to do with a packet that passes.</param>
    public static IEnumerable<string> RulesOf(RouteNetlink host, IReadOnlyCollection<Cidr> clusterCidrs, string verdict) => s_hasLookup.Value
        ? [$"meta mark set 0x{RoutingLayout.DirectMark:x} {Lookup} meta mark set 0 {verdict}"]
        : FromRoutes(host, clusterCidrs, verdict);

    /// <summary>
    /// The same lookup, spelled out for kernels without CONFIG_NFT_FIB_NETDEV, such as that of Talos: the table of peers and then the main table, each from
    /// its longest prefixes to its shortest. A change of a route triggers a reconciliation, which updates the rules.
    /// </summary>
    internal static IEnumerable<string> FromRoutes(RouteNetlink host, IReadOnlyCollection<Cidr> clusterCidrs, string verdict)
    {
        var levels =
            from family in clusterCidrs.Select(cidr => cidr.Network.NetFamily).Distinct()
            from route in host.ListRoutesByHop(family)
            where route.Table is DirectRoutes.NeighborTable or Route.MainTable
            let prefix = new Cidr(IpAddress.From(route.Destination.BaseAddress), route.Destination.PrefixLength)
            where clusterCidrs.Any(prefix.Overlaps)
            group (Prefix: prefix, route.LinkIndex, Metric: route.Metric ?? 0) by (prefix.IsV6, IsMain: route.Table == Route.MainTable, prefix.PrefixLength)
            into level
            orderby level.Key.IsV6, level.Key.IsMain, level.Key.PrefixLength descending
            select level;
        foreach (var level in levels)
        {
            var bestRoutes = level.GroupBy(route => route.Prefix).SelectMany(routes => routes.GroupBy(route => route.Metric).MinBy(same => same.Key)!);
            foreach (var link in bestRoutes.Where(route => route.LinkIndex != 0).GroupBy(route => route.LinkIndex).OrderBy(link => link.Key))
                yield return $"iif {link.Key} {SourceIn(link.Select(route => route.Prefix))} {verdict}";
            yield return $"{SourceIn(level.Select(route => route.Prefix))} return";
        }
    }

    private static string SourceIn(IEnumerable<Cidr> prefixes) =>
        $"{DirectRules.FamilyOf(prefixes.First())} saddr {{ {string.Join(", ", prefixes.Distinct().Order())} }}";

    private static bool HasLookup()
    {
        try
        {
            using var nft = Nftables.Open();
            nft.Check($"table netdev fabric-check {{ chain probe {{ {Lookup}; }}; }}");
            return true;
        }
        catch (NftablesException)
        {
            return false;
        }
    }
}
