using System.Globalization;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The nftables rules that block pods from the node's loopback addresses while the gateway device has <c>route_localnet</c>.</summary>
internal sealed class NodeLoopbackRules : INodeRules
{
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        if (!spec.TranslatesLoopback)
            return;
        text.Append(CultureInfo.InvariantCulture, $$"""
                chain loopback {
                    type filter hook prerouting priority raw; policy accept;
                    iifname "{{spec.GatewayDevice}}" ip daddr 127.0.0.0/8 drop comment "pods do not reach the node's loopback"
                }

            """);
    }
}
