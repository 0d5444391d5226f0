using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>The routing rule and table that send this node's tunnel packets into WireGuard.</summary>
/// <remarks>
/// A peer without a route there is reached by the main table, in plaintext. In strict mode a blackhole route prevents that. The rule stays in front of other
/// programs' rules: one that is added without a priority, as by wg-quick, comes before all existing ones.
/// </remarks>
internal sealed class WireGuardRoutes(RouteNetlink host, WireGuardSettings settings)
{
    internal const uint Table = 0xFAB0_0004;

    /// <summary>Before the rules of direct routing.</summary>
    internal const uint MaxPriority = 6_413;

    /// <returns>A sentence for each change.</returns>
    public static IEnumerable<string> Remove(RouteNetlink host)
    {
        var changes = new List<string>();
        new WireGuardRoutes(host, new WireGuardSettings(0, [], 0, 0)).Write(new WireGuardSetup([], [], IsStrict: false, []), [], changes);
        return changes;
    }

    /// <param name="links">The indexes of the WireGuard devices.</param>
    /// <returns>The addresses whose tunnel packets the kernel sends into WireGuard, and whether the blackhole routes are in place.</returns>
    public (ImmutableHashSet<IpAddress> Routed, bool HasBlackholes) Read(HashSet<int> links)
    {
        var (rules, routed, blackholes) = (OwnRules(), ImmutableHashSet.CreateBuilder<IpAddress>(), 0);
        foreach (var local in settings.Vteps)
        {
            if (rules.FirstOrDefault(rule => rule == RuleOf(local, rule.Priority)) is not { } first)
                continue;
            var routes = host.ListRoutes(local.NetFamily, Table);
            blackholes += routes.Count(route => route is { Kind: RouteKind.Blackhole, Destination.PrefixLength: 0 });
            IPAddress[] peers = [.. routes.Where(route => links.Contains(route.LinkIndex)).Select(route => route.Destination.BaseAddress)];
            routed.UnionWith(FilterRoutedPeers(local, first, peers, links).Select(IpAddress.From));
        }
        return (routed.ToImmutable(), blackholes == settings.Vteps.Length);
    }

    /// <param name="links">The link index of each device that works.</param>
    public void Write(WireGuardSetup setup, Dictionary<int, int> links, List<string> changes)
    {
        var actual = OwnRules();
        RoutingRule[] rules = setup.IsEmpty ? [] : [.. settings.Vteps.Select(local => RuleOf(local, FirstPriority(local.NetFamily)))];
        var (changed, added) = (0, new List<Route>());
        foreach (var family in rules.Concat(actual).Select(rule => rule.Family).Distinct())
            changed += SyncTable(family, settings.Vteps.Where(local => local.NetFamily == family).SelectMany(local => RoutesFrom(local, setup, links)), added);
        foreach (var rule in rules.Except(actual))
            host.AddRule(rule);
        foreach (var rule in actual.Except(rules))
            host.DeleteRule(rule);
        var changedRules = rules.Except(actual).Count() + actual.Except(rules).Count();
        if (settings.Vteps.Any(local => local.IsV6) && added.Count + changedRules > 0 && links.Count > 0)
            FlushIpv6RouteCaches(links.Values.First());
        if (changed + changedRules > 0)
            changes.Add($"{changed + changedRules} routes and rules for WireGuard changed");
    }

    private RoutingRule RuleOf(IpAddress local, uint priority) => new(local.NetFamily, priority, Table)
    {
        InputDevice = "lo", IpProtocol = settings.OverlayProtocol, DestinationPort = (ushort)settings.OverlayPort, Protocol = RoutingRule.KernelProtocol,
    };

    private List<RoutingRule> OwnRules() => host.ListOwnRules(rule => rule.Table == Table);

    private IEnumerable<uint> OtherPriorities(AddressFamily family) =>
        host.ListRules().Where(rule => rule.Family == family && rule.Table is not (Table or RoutingRule.LocalTable)).Select(rule => rule.Priority).Order();

    /// <summary>A priority ahead of other programs' rules. Never 0: the kernel would give later rules 0 too, which reverses their order.</summary>
    private uint FirstPriority(AddressFamily family) =>
        Math.Clamp(OtherPriorities(family).FirstOrDefault(priority => priority > 0, uint.MaxValue) - 1, 1, MaxPriority);

    /// <summary>The peers for which the kernel uses the table's routes. It offers no lookup for GRE, so there the rule must be the first.</summary>
    private IEnumerable<IPAddress> FilterRoutedPeers(IpAddress local, RoutingRule rule, IPAddress[] peers, HashSet<int> links) => settings.OverlayPort == 0
        ? OtherPriorities(rule.Family).Any(priority => priority <= rule.Priority) ? [] : peers
        : peers.Zip(host.FindOutputLinks(local.ToIPAddress(), peers, rule.DestinationPort))
            .Where(peer => links.Contains(peer.Second)).Select(peer => peer.First);

    private static IEnumerable<Route> RoutesFrom(IpAddress local, WireGuardSetup setup, Dictionary<int, int> links)
    {
        var toPeers =
            from session in setup.Sessions
            where session.IsActive && links.ContainsKey(session.Device)
            from vtep in session.Vteps
            where vtep.IsV6 == local.IsV6
            select new Route
                { Destination = new IPNetwork(vtep.ToIPAddress(), vtep.Width), LinkIndex = links[session.Device], Source = local.ToIPAddress(), Table = Table };
        var defaultRoute = new IPNetwork(local.IsV6 ? IPAddress.IPv6Any : IPAddress.Any, 0);
        return setup.IsStrict ? toPeers.Prepend(new Route { Destination = defaultRoute, Kind = RouteKind.Blackhole, Table = Table }) : toPeers;
    }

    /// <param name="added">Receives the routes to destinations that had none.</param>
    /// <returns>The number of changes.</returns>
    private int SyncTable(AddressFamily family, IEnumerable<Route> routes, List<Route> added)
    {
        var desired = routes.DistinctBy(route => route.Destination).ToDictionary(route => route.Destination);
        // IPv6 lists a blackhole route with the loopback device.
        var actual = host.ListRoutes(family, Table).ToLookup(route => route.Destination,
            route => route with { Scope = null, Metric = null, LinkIndex = route.Kind == RouteKind.Blackhole ? 0 : route.LinkIndex });
        Route[] missing = [.. desired.Values.Where(route => !actual[route.Destination].Contains(route))];
        Route[] gone = [.. actual.Where(group => !desired.ContainsKey(group.Key)).SelectMany(group => group)];
        Array.ForEach(missing, host.ReplaceRoute);
        foreach (var route in gone)
            host.DeleteRoute(route);
        added.AddRange(missing.Where(route => !actual.Contains(route.Destination)));
        return missing.Length + gone.Length;
    }

    /// <summary>
    /// Each datapath flow caches its tunnel's route. A new IPv6 route in another table leaves that cache valid, so running connections would stay in plaintext.
    /// Deleting an address invalidates all cached routes.
    /// </summary>
    private void FlushIpv6RouteCaches(int link)
    {
        var address = new InterfaceAddress { LinkIndex = link, Address = IPAddress.Parse("fe80::fab:9"), PrefixLength = 128, Flags = AddressFlags.NoDad };
        host.ReplaceAddress(address);
        host.DeleteAddress(address);
    }
}
