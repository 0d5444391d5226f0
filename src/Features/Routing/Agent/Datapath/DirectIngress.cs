using System.Globalization;
using System.Text;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>The nftables table that forwards other nodes' directly routed (unencapsulated) pod packets from this node's interfaces to the bridge.</summary>
/// <remarks>
/// Kernel routes can't do that: they deliver packets for the gateway's own addresses to the host, although these may be replies that the bridge must
/// translate.
/// </remarks>
internal static class DirectIngress
{
    public const string Table = "netdev fabric-direct";

    /// <summary>The interfaces that may have a route to peers: those with any address, because an unnumbered uplink has only a link-local one.</summary>
    private static IEnumerable<string> DevicesOf(RouteNetlink host)
    {
        var addressed = host.ListAddresses().Where(address => !ManagedAddress.IsVirtualIp(address)).Select(address => address.LinkIndex).ToHashSet();
        return host.ListLinks()
            .Where(link => addressed.Contains(link.Index) && (link.Flags & LinkFlags.Loopback) == 0 && link.Name != GatewayLayout.Device.Value)
            .Where(link => !LinkAlias.TryParse(link.Alias, out _) && link.Name.AsSpan().IndexOfAny("\"*\\") < 0)
            .Select(link => link.Name).Order(StringComparer.Ordinal);
    }

    /// <summary>The table's nft script. A packet passes only on an interface that routes to its source.</summary>
    public static string Render(BridgeEvent.BridgeConfigured bridge, RouteNetlink host)
    {
        var text = new StringBuilder($"table {Table}\ndelete table {Table}\ntable {Table} {{\n");
        text.Append("    chain to_bridge {\n")
            .Append(CultureInfo.InvariantCulture, $"        ether saddr set {RoutingMacs.Direct} fwd to \"{bridge.Gateway}\"\n    }}\n");
        text.Append("    chain reverse_path {\n");
        foreach (var rule in ReversePathFilter.RulesOf(host, [.. bridge.ClusterCidrs], "goto to_bridge"))
            text.Append(CultureInfo.InvariantCulture, $"        {rule}\n");
        text.Append("    }\n    chain direct {\n");
        foreach (var localCidr in DirectRules.LocalRanges(bridge))
        {
            var (family, cluster) = (DirectRules.FamilyOf(localCidr), string.Join(", ", bridge.ClusterCidrs.Where(cidr => cidr.IsV6 == localCidr.IsV6)));
            text.Append(CultureInfo.InvariantCulture, $"        meta iiftype ether meta pkttype host {family} daddr {localCidr} {family} saddr {{ {cluster} }}")
                .Append(" goto reverse_path\n");
        }
        text.Append("    }\n");
        foreach (var (index, device) in DevicesOf(host).Index())
        {
            text.Append(CultureInfo.InvariantCulture,
                $"    chain ingress{index} {{\n        type filter hook ingress device \"{device}\" priority 0; policy accept;\n        jump direct\n    }}\n");
        }
        return text.Append("}\n").ToString();
    }
}
