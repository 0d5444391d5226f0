using System.Globalization;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The nftables rules for the kernel datapath, which shares the host's conntrack table and sends tunnel packets through the host.</summary>
/// <remarks>
/// Every tunnel packet and every packet of kube-proxy's Services passes these chains. So each rule begins with the protocol, which is cheap and ends the rule
/// for TCP, and compares a device's name last.
/// </remarks>
internal sealed class NodeDatapathRules : INodeRules
{
    private const char Open = '{', Close = '}';

    /// <summary>The conntrack label bit of DNATed UDP connections from the gateway device. It is high, because other software starts at bit 0.</summary>
    private const int FromGateway = 126;

    private static readonly (string Keyword, char Suffix)[] s_families = [("ip", '4'), ("ip6", '6')];

    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        if (spec.KernelDatapath is not { } datapath)
            return;
        var gateway = $"\"{spec.GatewayDevice}\"";
        // Each inner connection has its own outer source port, so tracked tunnel packets would take two more entries for it.
        string[] tunnelPackets =
            [.. s_families.Select(f => $"{NodeRuleset.TunnelMatch(spec)} {f.Keyword} saddr @vteps{f.Suffix} {f.Keyword} daddr @vteps{f.Suffix}")];
        WriteChain(text, "overlay_prerouting", "prerouting priority raw", tunnelPackets.Select(rule => $"{rule} iifname != {gateway} notrack accept"));
        WriteChain(text, "overlay_output", "output priority raw", tunnelPackets.Select(rule => $"{rule} notrack accept"));
        // kube-proxy deletes the UDP conntrack entries of all zones, so the bridge may take a Service's reply for a new connection. The bridge lets
        // marked replies pass, so label these connections here, and mark their replies below.
        WriteChain(text, "replies_prerouting", "prerouting priority filter",
            [$"meta l4proto udp ct status dnat ct direction original iifname {gateway} ct label set {FromGateway}"]);
        WriteChain(text, "replies_postrouting", "postrouting priority srcnat + 10",
        [
            "meta l4proto != udp accept",
            $"ct direction reply ct label {FromGateway} oifname {gateway} meta mark set 0x{datapath.ReplyMark:x}",
            // Drop SNATed packets with the overlay's source port: the reply would be untracked, and enter the tunnel as if a peer had sent it.
            .. spec.OverlayUdpPort is { } port
                ? s_families.Select(f => $"ct status snat {f.Keyword} daddr @vteps{f.Suffix} udp sport {port} drop comment \"pods forge no overlay packets\"")
                : [],
        ]);
    }

    private static void WriteChain(StringBuilder text, string name, string hook, IEnumerable<string> rules)
    {
        text.Append(CultureInfo.InvariantCulture, $"    chain {name} {Open}\n        type filter hook {hook}; policy accept;\n");
        foreach (var rule in rules)
            text.Append(CultureInfo.InvariantCulture, $"        {rule}\n");
        text.Append(CultureInfo.InvariantCulture, $"    {Close}\n");
    }
}
