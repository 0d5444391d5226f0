using System.Globalization;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The nftables rules for the kernel datapath, which shares the host's conntrack table and sends tunnel packets through the host.</summary>
/// <remarks>
/// Every tunnel packet and every forwarded packet passes these chains. So each rule begins with the protocol, which is cheap and ends the rule for TCP,
/// and compares a device's name last.
/// </remarks>
internal sealed class NodeDatapathRules : INodeRules
{
    private const char Open = '{', Close = '}';

    /// <summary>Clears DF in other nodes' datagrams. The ICMP error for one that is too large for the gateway would lower the tunnel's path MTU too.</summary>
    private const string AllowFragmenting = "meta l4proto udp ip saddr @vteps4 ip frag-off 0x4000 ip frag-off set 0";

    private static readonly (string Keyword, char Suffix)[] s_families = [("ip", '4'), ("ip6", '6')];

    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        if (!spec.HasKernelDatapath)
            return;
        var gateway = $"\"{spec.GatewayDevice}\"";
        // Each inner connection has its own outer source port, so tracked tunnel packets would take two more entries for it.
        string[] tunnelPackets =
            [.. s_families.Select(f => $"{NodeRuleset.TunnelMatch(spec)} {f.Keyword} saddr @vteps{f.Suffix} {f.Keyword} daddr @vteps{f.Suffix}")];
        WriteChain(text, "overlay_prerouting", "prerouting priority raw",
            tunnelPackets.Select(rule => $"{rule} iifname != {gateway} notrack accept").Append(AllowFragmenting));
        WriteChain(text, "overlay_output", "output priority raw", tunnelPackets.Select(rule => $"{rule} notrack accept"));
        // Drop SNATed packets with the overlay's source port: the reply would be untracked, and enter the tunnel as if a peer had sent it.
        WriteChain(text, "overlay_postrouting", "postrouting priority srcnat + 10", spec.OverlayUdpPort is { } port
            ? s_families.Select(f => $"udp sport {port} ct status snat {f.Keyword} daddr @vteps{f.Suffix} drop comment \"pods forge no overlay packets\"")
            : []);
    }

    private static void WriteChain(StringBuilder text, string name, string hook, IEnumerable<string> rules)
    {
        text.Append(CultureInfo.InvariantCulture, $"    chain {name} {Open}\n        type filter hook {hook}; policy accept;\n");
        foreach (var rule in rules)
            text.Append(CultureInfo.InvariantCulture, $"        {rule}\n");
        text.Append(CultureInfo.InvariantCulture, $"    {Close}\n");
    }
}
