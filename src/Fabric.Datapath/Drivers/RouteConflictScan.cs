using System.Net;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Finds the <see cref="RouteConflict"/>s of a host whose gateway device is configured.</summary>
/// <remarks>
/// The listed routes and rules only suggest addresses. The kernel then says where their packets go, so a route that loses against Fabric's is no conflict.
/// </remarks>
internal sealed class RouteConflictScan(RouteNetlink host, GatewayRequest request, Link gateway)
{
    private const int MaxSuspects = 32;

    private static readonly string[] s_tunnelKinds = ["vxlan", "geneve", "ipip", "ip6tnl", "gre", "gretap"];

    /// <summary>Documentation addresses (RFC 5737, RFC 3849), which take the default route.</summary>
    private static readonly IPAddress s_outsideV4 = IPAddress.Parse("203.0.113.251"), s_outsideV6 = IPAddress.Parse("2001:db8:fab::fb");

    private readonly IReadOnlyList<IOtherPlugin> _plugins = InstalledFeatures.Of<IOtherPlugin>();
    private readonly IReadOnlyList<RoutingRule> _rules = host.ListRules();
    private readonly Route[] _routes =
    [
        .. request.PodCidrs.Select(cidr => cidr.Network.NetFamily).Distinct().SelectMany(family => host.ListRoutes(family, table: null))
            .Where(route => route.LinkIndex != gateway.Index && (route.Kind is RouteKind.Unicast or RouteKind.Local || route.Drops())),
    ];

    private readonly Dictionary<int, Link?> _links = [];

    private IReadOnlyList<InterfaceAddress> Addresses => field ??= host.ListAddresses();

    public RouteConflicts Run()
    {
        var own = request.PodCidrs.SelectMany(cidr => FindTowardsOwnPods(cidr) is [_, ..] found ? found : FindFromOwnPods(cidr));
        RouteConflict[] all = [.. own.OrderBy(conflict => conflict.IsTolerable), .. FindTowardsPeers()];
        return all.Length == 0 ? RouteConflicts.None : new RouteConflicts([.. all], HasOtherPods());
    }

    /// <summary>Every packet to one of the node's pods must go to the gateway device.</summary>
    private List<RouteConflict> FindTowardsOwnPods(Cidr podCidr)
    {
        var ranges = _routes.Select(route => route.Destination).Concat(_rules.Select(rule => rule.Destination).OfType<IPNetwork>())
            .Select(HostRoutes.ToCidr).Where(podCidr.Contains).Prepend(podCidr).Distinct().Take(MaxSuspects);
        var conflicts = new List<RouteConflict>();
        foreach (var address in ranges.SelectMany(SamplesOf).Where(address => address != podCidr.Network).Except(request.Bypassed))
        {
            var match = host.MatchRoute(address.ToIPAddress());
            if (match?.LinkIndex == gateway.Index)
                continue;
            var rule = _rules.FirstOrDefault(rule => Diverts(rule, address, match));
            var route = match ?? (rule is null ? FindDroppingRoute(address) : null);
            var affected = new[] { route?.Destination, rule?.Destination }.OfType<IPNetwork>().Select(HostRoutes.ToCidr).Append(podCidr)
                .MaxBy(range => range.PrefixLength);
            if (route is not null || rule is not null)
                conflicts.Add(Describe(affected, route, rule) with { IsTolerable = affected != podCidr && OwnerOf(route) is null });
        }
        return [.. conflicts.Distinct()];
    }

    /// <summary>Finds a rule for the pods' own packets that lets them reach neither the outside nor the node's router, while the host can.</summary>
    private List<RouteConflict> FindFromOwnPods(Cidr podCidr)
    {
        var outside = podCidr.IsV6 ? s_outsideV6 : s_outsideV4;
        var suspects = _rules.Where(rule => rule.Family == outside.AddressFamily && rule is { Mask: 0, Destination: null, HasOtherSelectors: false }
            && (rule.Source is { } source ? source.ToCidr().Contains(podCidr) : rule.InputDevice == gateway.Name)).ToList();
        if (suspects.Count == 0 || host.MatchRoute(outside) is not { } hostRoute)
            return [];
        var pod = SamplesOf(podCidr)[0].ToIPAddress();
        IPAddress[] targets = hostRoute.Gateway is { IsIPv6LinkLocal: false } router ? [outside, router] : [outside];
        var matches = targets.Select(target => host.MatchRoute(target, pod, gateway.Index)).ToList();
        if (matches.Exists(match => match is not null && DeviceOwnerOf(match) is null))
            return [];
        var route = matches[0] ?? _routes.FirstOrDefault(candidate =>
            candidate.Drops() && candidate.Destination.Contains(outside) && suspects.Exists(rule => rule.Table == candidate.Table));
        return suspects.Find(rule => route is null ? Drops(rule) : rule.Table == route.Table) is { } culprit ? [Describe(podCidr, route, culprit)] : [];
    }

    /// <summary>A route to another node's pods through the underlay may well work. So only one that ends on this host or in another overlay counts.</summary>
    private IEnumerable<RouteConflict> FindTowardsPeers()
    {
        foreach (var suspect in _routes.Where(route => LeadsToPods(route) && IsDeadEnd(route)).Take(MaxSuspects))
        {
            var destination = suspect.Destination.ToCidr();
            var overlaps = from peer in request.Peers
                           from cidr in peer.PodCidrs
                           where cidr.Overlaps(destination)
                           select (peer.Peer, Range: cidr.Contains(destination) ? destination : cidr);
            if (overlaps.Take(MaxSuspects).FirstOrDefault(overlap => Wins(suspect, SamplesOf(overlap.Range)[0])) is var first && first != default)
                yield return Describe(first.Range, suspect, null) with { Peer = first.Peer };
        }
    }

    private bool Wins(Route route, IpAddress address) => host.MatchRoute(address.ToIPAddress()) is { } match
        ? (match.Destination, match.LinkIndex) == (route.Destination, route.LinkIndex)
        : FindDroppingRoute(address) == route;

    private bool LeadsToPods(Route route) => request.ClusterCidrs.Any(cidr => cidr.Contains(route.Destination.ToCidr()));

    private bool IsDeadEnd(Route route)
    {
        if (route.Drops())
            return OwnerOf(route) is not null;
        if (route.Kind != RouteKind.Unicast || LinkOf(route) is not { } link || IsUnderlay(link))
            return false;
        return DeviceOwnerOf(route) is not null || s_tunnelKinds.Contains(link.Kind)
            || route.Gateway is { } nextHop && Addresses.Any(own => own.Address.Equals(nextHop));
    }

    private bool IsUnderlay(Link link) => Addresses.Any(own => own.LinkIndex == link.Index && request.Vteps.Contains(IpAddress.From(own.Address)));

    private bool HasOtherPods()
    {
        var links = host.ListLinks();
        var podNetworks = _routes.Where(route => route.Kind == RouteKind.Unicast && LeadsToPods(route)).Select(route => route.LinkIndex)
            .Concat(links.Where(link => link.Kind == "openvswitch").Select(link => link.Index)).ToHashSet();
        return links.Any(link => link.PeerNetnsId is not null && !LinkAlias.TryParse(link.Alias, out _) && !IsUnderlay(link)
            && (_plugins.Any(plugin => plugin.IsPodDevice(link)) || podNetworks.Contains(link.Index) && !HasRouters(link)
                || podNetworks.Contains(link.MasterIndex)));

        bool HasRouters(Link link) => _routes.Any(route => route.LinkIndex == link.Index && route.Gateway is not null);
    }

    private RouteConflict Describe(Cidr addresses, Route? route, RoutingRule? rule)
    {
        var (plugin, link) = (OwnerOf(route), LinkOf(route));
        string?[] parts = [rule is null ? null : $"rule \"{rule}\"", route is null ? null : $"route {route.Format(link)}"];
        var culprit = $"{plugin?.Name ?? "another program"}'s {string.Join(" with the ", parts.OfType<string>())}";
        var ip = addresses.IsV6 ? "ip -6" : "ip";
        var command = rule is not null ? $"{ip} rule delete priority {rule.Priority}"
            : route!.Kind == RouteKind.Local ? $"{ip} address delete {route.Destination} dev {link?.Name}"
            : $"{ip} route delete {route.Format(link)}";
        return new RouteConflict(addresses, culprit, plugin?.Remedy ?? $"stop the program that added it, and reboot the node or run: {command}");
    }

    /// <summary>Whether a rule sends a packet to an extra table that has its route, or drops it.</summary>
    private static bool Diverts(RoutingRule rule, IpAddress address, Route? match) =>
        rule.Family == address.NetFamily && rule is { Source: null, InputDevice: null, Mask: 0 } && rule.Destination?.ToCidr().Contains(address) != false
        && (match is null ? Drops(rule) : rule.Table == match.Table && rule.Table is not (Route.MainTable or RoutingRule.LocalTable));

    private static bool Drops(RoutingRule rule) => rule.Action is RuleAction.Blackhole or RuleAction.Unreachable or RuleAction.Prohibit;

    /// <summary>The kernel does not say which route has dropped a packet.</summary>
    private Route? FindDroppingRoute(IpAddress address) =>
        _routes.Where(route => route.Drops() && route.Destination.ToCidr().Contains(address)).MaxBy(route => route.Destination.PrefixLength);

    private IOtherPlugin? OwnerOf(Route? route) => route is null ? null
        : DeviceOwnerOf(route) ?? _plugins.FirstOrDefault(plugin => LeadsToPods(route) && plugin.OwnsPodRoute(route, LinkOf(route)));

    private IOtherPlugin? DeviceOwnerOf(Route route) => LinkOf(route) is { } link ? _plugins.FirstOrDefault(plugin => plugin.OwnsDevice(link)) : null;

    private Link? LinkOf(Route? route) => route is null or { LinkIndex: 0 } ? null
        : _links.TryGetValue(route.LinkIndex, out var link) ? link : _links[route.LinkIndex] = host.FindLink(route.LinkIndex);

    /// <summary>Two addresses, so that a host route to one does not hide the range's own route. The ends may be broadcast addresses.</summary>
    private static IpAddress[] SamplesOf(Cidr range) => [range.At(range.Size / 2), range.At(range.Size / 3)];
}
