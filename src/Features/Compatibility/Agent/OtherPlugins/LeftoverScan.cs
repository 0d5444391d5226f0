using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Finds what other network plugins have on a host, in the network namespace of the calling thread.</summary>
/// <remarks>Use and remove its results on the same thread, and before it is disposed.</remarks>
internal sealed class LeftoverScan(HostDirectories directories) : IDisposable
{
    private static readonly AddressFamily[] s_families = [AddressFamily.InterNetwork, AddressFamily.InterNetworkV6];

    private readonly RouteNetlink _host = RouteNetlink.Open();
    private readonly FirewallLeftovers _firewall = new(Path.Combine(directories.Run, "xtables.lock"));

    public IReadOnlyList<Link> ListLinks() => _host.ListLinks();

    /// <summary>The plugin's changes, in an order in which they can be removed safely.</summary>
    /// <remarks>
    /// <list type="number">
    /// <item>The CNI configuration goes first, so that the plugin gets no new pods.</item>
    /// <item>Devices go before BPF programs, so that a pod loses its network before its policies.</item>
    /// <item>Programs go before maps. A program on the node's NIC whose map of tail calls is gone drops every packet.</item>
    /// </list>
    /// </remarks>
    /// <param name="clusterCidrs">The CIDRs of all pods.</param>
    public List<Leftover> Find(OtherPlugin plugin, IReadOnlyCollection<Cidr> clusterCidrs)
    {
        var links = _host.ListLinks();
        var rules = _host.ListRules();
        return
        [
            .. CniConfigurations.List(directories.CniConf).Where(plugin.OwnsConfiguration)
                .Select(file => FileAt("CNI configuration", file, directories.CniConf!)),
            .. FindRoutes(plugin, clusterCidrs, links, rules),
            .. links.Where(plugin.OwnsDevice).Select(link => new Leftover("device", link.Name, () => _host.DeleteLink(link.Index))),
            .. from link in links
               where plugin.Pins is not null && !plugin.OwnsDevice(link)
               from filter in _host.ListBpfFilters(link.Index)
               where plugin.OwnsFilter(filter.Name)
               select new Leftover("tc filter", $"{filter.Name} on {link.Name}", () => _host.DeleteFilter(filter)),
            .. FindPins(plugin),
            .. rules.Where(plugin.OwnsRule).Select(rule => RuleAt(rule, () => _host.DeleteRule(rule))),
            .. rules.Where(plugin.HasMovedLocalRule).Select(rule => RuleAt(rule, () => RestoreLocalRule(rule))),
            .. _firewall.Find(plugin),
        ];
    }

    public void Dispose()
    {
        _host.Dispose();
        _firewall.Dispose();
    }

    private IEnumerable<Leftover> FindRoutes(
        OtherPlugin plugin, IReadOnlyCollection<Cidr> clusterCidrs, IReadOnlyList<Link> links, IReadOnlyList<RoutingRule> rules)
    {
        var tables = rules.Where(plugin.OwnsRule).Select(rule => (rule.Family, rule.Table)).ToHashSet();
        var linksByIndex = links.ToDictionary(link => link.Index);
        return from family in s_families
               from route in _host.ListRoutes(family, table: null)
               where route.Table != RoutingRule.LocalTable && route.Destination.BaseAddress.AddressFamily == family
               let link = linksByIndex.GetValueOrDefault(route.LinkIndex)
               let leadsToPods = clusterCidrs.Any(cidr => cidr.Contains(route.Destination.ToCidr()))
               where leadsToPods && (link is not null && plugin.OwnsDevice(link) || plugin.OwnsPodRoute(route, link))
                   || route.Protocol == RoutingRule.KernelProtocol && tables.Contains((family, route.Table))
               select new Leftover("route", route.Format(link), () => _host.DeleteRoute(route));
    }

    /// <summary>A program that is attached through a link, as with tcx, XDP and cgroups, is detached when the link's file is deleted.</summary>
    private IEnumerable<Leftover> FindPins(OtherPlugin plugin)
    {
        if (plugin.Pins is not var (name, mapPrefix) || directories.Bpf is not { } root)
            return [];
        var directory = Path.Combine(root, name);
        var own = FilesIn(directory, SearchOption.AllDirectories).ToLookup(file => file.Contains("/links/", StringComparison.Ordinal));
        var maps = FilesIn(Path.Combine(root, "tc", "globals")).Where(file => Path.GetFileName(file).StartsWith(mapPrefix, StringComparison.Ordinal));
        return
        [
            .. own[true].Select(file => FileAt("BPF link", file, root)),
            .. own[false].Concat(maps).Select(file => FileAt("BPF map", file, root)),
            .. Directory.Exists(directory) ? new[] { new Leftover("BPF folder", name, () => Directory.Delete(directory, recursive: true)) } : [],
        ];
    }

    /// <summary>Without a rule for the local table, the host receives nothing. So the kernel's own rule is back before the moved one goes.</summary>
    private void RestoreLocalRule(RoutingRule moved)
    {
        // An operator who uses VRFs has a rule at a later priority on purpose.
        if (!_host.ListRules().Any(rule => rule.Family == moved.Family && rule is { Table: RoutingRule.LocalTable, MatchesAll: true } && rule != moved))
            _host.AddRule(moved with { Priority = 0 });
        _host.DeleteRule(moved);
    }

    private static Leftover RuleAt(RoutingRule rule, Action remove) =>
        new("routing rule", $"{(rule.Family == AddressFamily.InterNetworkV6 ? "IPv6" : "IPv4")} {rule}", remove);

    private static Leftover FileAt(string kind, string file, string root) => new(kind, Path.GetRelativePath(root, file), () => File.Delete(file));

    private static IEnumerable<string> FilesIn(string? directory, SearchOption depth = SearchOption.TopDirectoryOnly) =>
        Directory.Exists(directory) ? Directory.GetFiles(directory, "*", depth).Order(StringComparer.Ordinal) : [];
}
