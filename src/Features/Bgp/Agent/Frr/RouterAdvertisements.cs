namespace Fabric.Bgp.Agent;

/// <summary>Keeps other hosts from taking the node for their router, and from configuring addresses of its prefixes.</summary>
/// <remarks>
/// For IPv4 routes with an IPv6 next hop, bgpd makes zebra send router advertisements, from which a peer learns the node's link-local address. By default
/// they offer a default route and the interface's prefixes. These settings do nothing on other interfaces or without that prefix, so none is ever removed.
/// </remarks>
internal static class RouterAdvertisements
{
    /// <summary><c>fabric-frr</c> applies this file before it starts bgpd.</summary>
    public const string FileName = "zebra.interfaces";

    /// <returns>zebra's commands, one on each line; empty if no session causes advertisements.</returns>
    public static string Configuration(BgpPlan plan)
    {
        // A numbered session follows the host's routes, which may change at any time.
        var routable = plan.Neighbors.Any(neighbor => neighbor.HasExtendedNextHop) ? plan.HostAddresses.Select(host => host.Device) : [];
        var unnumbered = plan.Neighbors.Select(neighbor => neighbor.Interface?.Value).OfType<string>();
        var devices = unnumbered.Union(routable).Where(IsOneWord).Order(StringComparer.Ordinal);
        return string.Concat(devices.SelectMany(device => CommandsFor(device, plan)).Select(command => $"{command}\n"));
    }

    private static string[] CommandsFor(string device, BgpPlan plan)
    {
        var prefixes = plan.HostAddresses.Where(host => host.Device == device && host.Address.IsV6).Select(host => host.Subnet).Distinct();
        return [$"interface {device}", "ipv6 nd ra-lifetime 0", .. prefixes.Select(prefix => $"ipv6 nd prefix {prefix} off-link no-autoconfig"), "exit"];
    }

    /// <summary>The kernel allows names that FRR's command line can't express.</summary>
    private static bool IsOneWord(string device) => device.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');
}
