using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Fabric.Messages;

namespace Fabric.Bgp.Agent;

/// <summary>Renders the desired BGP state as bgpd and bfdd commands.</summary>
/// <remarks>
/// FRR prints many commands differently from how they were given, so text can't tell what has changed. Filters and BFD profiles are therefore named after
/// their content, and each neighbor has a hash of its settings as its description.
/// </remarks>
internal sealed class FrrConfiguration
{
    /// <summary>The maximum-prefix limit, which keeps a full routing table out. A session that exceeds it restarts after a minute.</summary>
    private const int MaxLearnedRoutes = 100_000;

    private const int ConnectRetrySeconds = 5;

    /// <param name="plan">Each of its routes refers to an export: a combination of peers and attributes, identified by a route tag.</param>
    /// <param name="previousExports">They stay configured, so that changing a route's export does not withdraw the route.</param>
    public FrrConfiguration(BgpPlan plan, ImmutableArray<BgpExport> previousExports)
    {
        if (plan.Neighbors.IsEmpty)
            return;
        Asn = plan.Neighbors[0].LocalAsn;
        RouterId = plan.RouterId;
        RestartSeconds = plan.Neighbors.Max(neighbor => neighbor.RestartSeconds) ?? BgpNeighbor.DefaultRestartSeconds;
        BgpExport[] exports = [.. plan.Exports.Concat(previousExports).DistinctBy(export => export.Tag).OrderBy(export => export.Tag)];
        foreach (var neighbor in plan.Neighbors)
            AddNeighbor(neighbor, plan, exports);
        // A route's network command sets the tag that selects its peers and attributes. So a changed Service changes one line, and no filter.
        var tagging = exports.ToDictionary(export => export.Tag, export => AddRouteMap([["permit", $"set tag {export.Tag}"]]));
        foreach (var route in plan.Routes.Values)
            Families[route.Prefix.IsV6].Add($"network {route.Prefix} route-map {tagging[route.Export]}");
    }

    /// <summary>The local AS. Null without neighbors, in which case there is no BGP instance.</summary>
    public uint? Asn { get; }

    public IpAddress RouterId { get; }

    public uint RestartSeconds { get; }

    /// <summary>Route maps and prefix lists, by the command that names them.</summary>
    public SortedDictionary<string, string[]> Filters { get; } = new(StringComparer.Ordinal);

    /// <summary>Each neighbor's commands, by address or interface. The last command is the description.</summary>
    public Dictionary<string, string[]> Neighbors { get; } = new(StringComparer.Ordinal);

    /// <summary>The commands of each address family, by whether it is IPv6. FRR prints these as they are given.</summary>
    public Dictionary<bool, List<string>> Families { get; } = new() { [false] = [], [true] = [] };

    /// <summary>bfdd's profiles, by their names.</summary>
    public SortedDictionary<string, string[]> Profiles { get; } = new(StringComparer.Ordinal);

    public string[] Settings =>
    [
        $"bgp router-id {RouterId}", "no bgp default ipv4-unicast", "no bgp network import-check", "bgp bestpath as-path multipath-relax",
        "bgp graceful-restart preserve-fw-state", $"bgp graceful-restart restart-time {RestartSeconds}",
    ];

    public static string FamilyCommand(bool isV6) => $"address-family {(isV6 ? "ipv6" : "ipv4")} unicast";

    /// <summary>Renders bgpd's startup file. bgpd reads the whole file before it opens sessions, so its End-of-RIB follows all routes.</summary>
    public string BgpdFile() => Asn is null ? "" : Lines(
    [
        .. Filters.Values.SelectMany(commands => commands), $"router bgp {Asn}", .. Settings, .. Neighbors.Values.SelectMany(commands => commands),
        FrrChanges.DefaultShutdown, .. Families.SelectMany(family => (string[])[FamilyCommand(family.Key), .. family.Value, "exit-address-family"]), "exit",
    ]);

    public string BfddFile() => Profiles.Count == 0 ? "" : Lines(["bfd", .. Profiles.Values.SelectMany(commands => commands), "exit"]);

    private static string Lines(IEnumerable<string> commands) => string.Join('\n', commands) + '\n';

    private static string HashName(IEnumerable<string> content) =>
        $"fabric-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Lines(content))), 0, 8)}";

    private void AddNeighbor(BgpNeighbor neighbor, BgpPlan plan, BgpExport[] exports)
    {
        string[] settings = [.. SettingsOf(neighbor).OfType<string>().Select(setting => $"neighbor {neighbor.Key} {setting}")];
        Neighbors[neighbor.Key] = [.. settings, $"neighbor {neighbor.Key} description {HashName([.. settings, string.Join(' ', neighbor.Families)])}"];
        foreach (var isV6 in neighbor.Families)
        {
            // On an unnumbered session, IPv4 routes have the IPv6 next hop too.
            var nextHop = neighbor.Ipv6NextHop is { } address && (isV6 || neighbor.Interface is not null) ? $"set ipv6 next-hop global {address}" : null;
            var outbound = AddRouteMap(
            [
                .. from export in exports
                   from target in export.Targets
                   where target.Session == neighbor.Name
                   select (string[])["permit", $"match tag {export.Tag}", .. ActionsOf(target).Append(nextHop).OfType<string>()],
            ]);
            Families[isV6].AddRange(((string[])[$"route-map {AddInboundMap(neighbor, plan, isV6)} in", $"route-map {outbound} out",
                $"maximum-prefix {MaxLearnedRoutes} restart 1", "activate"]).Select(setting => $"neighbor {neighbor.Key} {setting}"));
        }
    }

    private IEnumerable<string?> SettingsOf(BgpNeighbor neighbor) =>
    [
        $"{(neighbor.Interface is null ? "" : "interface v6only ")}remote-as {neighbor.PeerAsn?.ToString(null, null) ?? "external"}",
        neighbor.Port == BgpNeighbor.DefaultPort ? null : $"port {neighbor.Port}",
        neighbor is { MultihopTtl: { } hops, IsInternal: false } ? $"ebgp-multihop {hops}" : null,
        neighbor.Source is { } source ? $"update-source {source}" : null,
        neighbor.Password is { } password ? $"password {password.Secret}" : null,
        $"timers {neighbor.HoldSeconds / 3} {neighbor.HoldSeconds}",
        $"timers connect {ConnectRetrySeconds}",
        neighbor.HasExtendedNextHop ? "capability extended-nexthop" : null,
        // FRR announces the capability by default, and some routers then keep the routes of a session that has ended.
        neighbor.RestartSeconds is null ? "graceful-restart-disable" : "graceful-restart",
        neighbor.Bfd is { } bfd ? $"bfd profile {AddBfdProfile(bfd)}" : null,
    ];

    private static IEnumerable<string?> ActionsOf(BgpTarget target)
    {
        var byIsLarge = target.Communities.ToLookup(community => community.Count(':') == 2);
        return
        [
            byIsLarge[false].Any() ? $"set community {string.Join(' ', byIsLarge[false])}" : null,
            byIsLarge[true].Any() ? $"set large-community {string.Join(' ', byIsLarge[true])}" : null,
            target.LocalPreference is { } preference ? $"set local-preference {preference}" : null,
            target.Prepend.IsEmpty ? null : $"set as-path prepend {string.Join(' ', target.Prepend)}",
        ];
    }

    private string AddInboundMap(BgpNeighbor neighbor, BgpPlan plan, bool isV6)
    {
        if (neighbor.AcceptedPrefixes.Where(range => range.Prefix.IsV6 == isV6).Distinct().ToList() is not [_, ..] accepted)
            return AddRouteMap([]);
        var denied = plan.DeniedPrefixes.Where(cidr => cidr.IsV6 == isV6).Select(cidr => new PrefixRange(cidr, cidr.Network.Width)).Distinct();
        string[] entries = [.. denied.Select(range => $"deny {Text(range)}"), .. accepted.Except(denied).Select(range => $"permit {Text(range)}")];
        var (family, name) = (isV6 ? "ipv6" : "ip", HashName(entries));
        Filters[$"{family} prefix-list {name}"] = [.. entries.Select((entry, i) => $"{family} prefix-list {name} seq {i + 1} {entry}")];
        return AddRouteMap([["permit", $"match {family} address prefix-list {name}"]]);

        static string Text(PrefixRange range) => range.MaxLength > range.Prefix.PrefixLength ? $"{range.Prefix} le {range.MaxLength}" : $"{range.Prefix}";
    }

    /// <param name="entries">Each is permit or deny, and then its clauses. Without any, the map denies all.</param>
    /// <returns>Its name.</returns>
    private string AddRouteMap(string[][] entries)
    {
        entries = entries.Length == 0 ? [["deny"]] : entries;
        var name = HashName(entries.SelectMany(entry => entry));
        Filters[$"route-map {name}"] = [.. entries.SelectMany((entry, i) => (string[])[$"route-map {name} {entry[0]} {i + 1}", .. entry[1..], "exit"])];
        return name;
    }

    private string AddBfdProfile(BfdTimers timers)
    {
        var (name, interval) = ($"fabric-{timers.IntervalMilliseconds}ms-x{timers.Multiplier}", timers.IntervalMilliseconds);
        Profiles[name] = [$"profile {name}", $"receive-interval {interval}", $"transmit-interval {interval}", $"detect-multiplier {timers.Multiplier}", "exit"];
        return name;
    }
}
