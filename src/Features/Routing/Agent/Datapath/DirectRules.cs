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

    // The bridge tracks these packets. The host must not translate them again, and sees only one direction of their connections.
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        var spoofed = LocalRanges(bridge).Select(own =>
            $"""iifname != {Gateway} iifname != "lo" {FamilyOf(own)} saddr @cluster{SuffixOf(own)} {FamilyOf(own)} daddr {own} drop""");
        text.Append(CultureInfo.InvariantCulture, $$"""
                chain direct {
                    type filter hook prerouting priority {{BeforeDefragmentation}}; policy accept;
                    iifname {{Gateway}} ether saddr {{RoutingMacs.Direct}} meta mark set 0x{{RoutingLayout.DirectMark:x}} notrack
                    {{string.Join("\n        ", spoofed)}}
                }
                chain oversize {
                    type filter hook prerouting priority raw; policy accept;
                    iifname {{Gateway}} ether saddr {{RoutingMacs.Oversize}} meta mark set 0x{{RoutingLayout.OversizeMark:x}} notrack
                }

            """);
    }

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) => chain switch
    {
        NodeChain.Forward when hostMtuBytes is { } mtu => bridge.PodCidrs.SelectMany(own => ClampMss(own, mtu)),
        NodeChain.Postrouting => bridge.PodCidrs.Select(KeepProbes).Concat(LocalRanges(bridge).Select(MasqueradeToNodes)),
        _ => [],
    };

    private static char SuffixOf(Cidr cidr) => cidr.IsV6 ? '6' : '4';

    /// <summary>Pods announce the MSS of their full MTU, and ICMP errors may not reach a client on the Internet.</summary>
    private IEnumerable<string> ClampMss(Cidr own, int mtu) => ((string[])["iifname", "oifname"]).Select(side =>
        $"{side} {Gateway} meta mark != 0x{RoutingLayout.DirectMark:x} meta nfproto ipv{SuffixOf(own)} tcp flags & syn == syn "
        + $"tcp option maxseg size set {mtu - (own.IsV6 ? 40 : 20) - TcpHeaderBytes}");

    /// <summary>A probe keeps its source address, by which the flows recognize it.</summary>
    private string KeepProbes(Cidr own) =>
        $"oifname {Gateway} {FamilyOf(own)} saddr {GatewayEndpoint.GatewayOf(own)} {(own.IsV6 ? "icmpv6" : "icmp")} type echo-request accept";

    /// <summary>Masquerades pod traffic to nodes even with masquerading off: the node would reply through its bridge, which has not seen the request.</summary>
    private string MasqueradeToNodes(Cidr own) => $"oifname != {Gateway} {FamilyOf(own)} saddr {own} {FamilyOf(own)} daddr @vteps{SuffixOf(own)} masquerade";
}
