using System.Globalization;
using System.Text;
using Fabric.Datapath.Pipeline;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>The rules in the node's nftables table for direct routing.</summary>
/// <param name="hostMtuBytes">As <see cref="RoutingHostSetup.HostMtuBytes"/>.</param>
internal sealed class DirectRules(BridgeEvent.BridgeConfigured bridge, int? hostMtuBytes) : INodeRules
{
    /// <summary>Before conntrack's defragmentation at -400, so that fragments are routed as they are.</summary>
    private const int BeforeDefragmentation = -450;

    private const int TcpHeaderBytes = 20;

    private string Gateway => $"\"{bridge.Gateway}\"";

    public static string FamilyOf(Cidr cidr) => cidr.IsV6 ? "ip6" : "ip";

    /// <summary>The ranges that local pods may have addresses from. The bridge drops direct packets to other nodes' parts of them.</summary>
    public static IEnumerable<Cidr> LocalRanges(BridgeEvent.BridgeConfigured bridge) => bridge.PodCidrs.Concat(bridge.RoutedCidrs ?? []);

    // Direct packets bypass the host's conntrack: the bridge tracks them, and the host must not translate them again and sees only one
    // direction of their connections. The set @cluster has the cluster CIDRs.
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        var spoofed = LocalRanges(bridge).Select(cidr =>
            $"""iifname != {Gateway} iifname != "lo" {FamilyOf(cidr)} saddr @cluster{SuffixOf(cidr)} {FamilyOf(cidr)} daddr {cidr} drop""");
        text.Append(CultureInfo.InvariantCulture, $$"""
                chain direct {
                    type filter hook prerouting priority {{BeforeDefragmentation}}; policy accept;
                    iifname {{Gateway}} ether saddr {{RoutingMacs.Direct}} meta mark set 0x{{RoutingLayout.DirectMark:x}} notrack
                    {{string.Join("\n        ", spoofed)}}
                }

            """);
    }

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) => chain switch
    {
        NodeChain.Forward when hostMtuBytes is { } mtu => bridge.PodCidrs.SelectMany(cidr => ClampMss(cidr, mtu)),
        NodeChain.Postrouting => bridge.PodCidrs.Select(ExemptProbes).Concat(LocalRanges(bridge).Select(MasqueradeToNodes)),
        _ => [],
    };

    private static char SuffixOf(Cidr cidr) => cidr.IsV6 ? '6' : '4';

    /// <summary>Clamps the TCP MSS. Pods announce the MSS of their full MTU, and ICMP errors may not reach a client on the Internet.</summary>
    private IEnumerable<string> ClampMss(Cidr cidr, int mtu) => ((string[])["iifname", "oifname"]).Select(side =>
        $"{side} {Gateway} meta mark != 0x{RoutingLayout.DirectMark:x} meta nfproto ipv{SuffixOf(cidr)} tcp flags & syn == syn "
        + $"tcp option maxseg size set {mtu - (cidr.IsV6 ? 40 : 20) - TcpHeaderBytes}");

    /// <summary>Exempts path probes from masquerading, because the flows recognize them by their source address.</summary>
    private string ExemptProbes(Cidr cidr) =>
        $"oifname {Gateway} {FamilyOf(cidr)} saddr {GatewayEndpoint.GatewayOf(cidr)} {(cidr.IsV6 ? "icmpv6" : "icmp")} type echo-request accept";

    /// <summary>
    /// Masquerades pod traffic to the nodes' tunnel endpoint addresses (the set @vteps), even with masquerading off. Otherwise the other node would reply
    /// through its bridge, which has not seen the request.
    /// </summary>
    private string MasqueradeToNodes(Cidr cidr) =>
        $"oifname != {Gateway} {FamilyOf(cidr)} saddr {cidr} {FamilyOf(cidr)} daddr @vteps{SuffixOf(cidr)} masquerade";
}
