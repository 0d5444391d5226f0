using System.Globalization;
using System.Text;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <summary>The nftables rules by which the host routes the packets of <see cref="OversizeFlows"/> back to the bridge.</summary>
/// <remarks>
/// A node that reaches its own pod through another node gets replies for its own address, which the host would deliver before any routing rule applies.
/// So they are routed with a placeholder as their destination. That takes conntrack, which restores the real one in an ICMP error's quote.
/// </remarks>
internal sealed class OversizeRules(BridgeEvent.BridgeConfigured bridge) : INodeRules
{
    /// <summary>A connection's first translation wins, and none of the host's others may apply.</summary>
    private const int BeforeOtherNat = -195;

    /// <summary>Keeps the entries apart from the host's own connections. Flow records ignore this zone.</summary>
    private const int Zone = NodeNetworks.MasqueradeZone;

    private static string Mark => $"0x{RoutingLayout.OversizeMark:x}";

    // All others bypass the host's conntrack, as direct packets do.
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        var oversize = $"iifname \"{bridge.Gateway}\" ether saddr {RoutingMacs.Oversize}";
        var translations = bridge.PodCidrs.Select(cidr => $"meta mark {Mark} dnat {DirectRules.FamilyOf(cidr)} to {PlaceholderOf(cidr)}");
        text.Append(CultureInfo.InvariantCulture, $$"""
                chain oversize {
                    type filter hook prerouting priority raw; policy accept;
                    {{oversize}} meta mark set {{Mark}} fib daddr type local ct zone set {{Zone}} accept
                    {{oversize}} notrack
                }
                chain oversize_to_node {
                    type nat hook prerouting priority {{BeforeOtherNat}}; policy accept;
                    {{string.Join("\n        ", translations)}}
                }

            """);
    }

    /// <summary>The kernel sends the ICMP error before the forward chain, and makes the fragments after it.</summary>
    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) =>
        from cidr in chain == NodeChain.Forward ? bridge.PodCidrs : []
        let destination = $"{DirectRules.FamilyOf(cidr)} daddr"
        select $"meta mark {Mark} {destination} {PlaceholderOf(cidr)} {destination} set ct original {destination}";

    private static IpAddress PlaceholderOf(Cidr cidr) => ServicePortal.Subnet(cidr.IsV6).At(4);
}
