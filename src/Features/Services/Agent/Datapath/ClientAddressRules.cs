using System.Collections.Immutable;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Fabric.Datapath.Pipeline;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The nftables rules by which a connection that the host forwards to a pod keeps its client's address, also if kube-proxy translates it.</summary>
/// <remarks>A connection's first source NAT wins. So a translation to its own address, ahead of kube-proxy's chain, prevents the masquerading there.</remarks>
/// <param name="PodCidrs">This node's pod CIDRs.</param>
/// <param name="Masqueraded">The pods whose nodes accept no relayed packets. kube-proxy still masquerades their clients.</param>
public sealed record ClientAddressRules(ImmutableArray<Cidr> PodCidrs, ImmutableArray<Cidr> Masqueraded) : INodeRules
{
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        ArgumentNullException.ThrowIfNull(text);
        ArgumentNullException.ThrowIfNull(spec);
        var rules = PodCidrs.Select(cidr => cidr.IsV6).Distinct().Select(isV6 =>
        {
            var (ip, family) = isV6 ? ("ip6", AddressFamily.InterNetworkV6) : ("ip", AddressFamily.InterNetwork);
            var otherDevices = Except($"{ip} saddr", spec.OthersNetworks.Where(network => network.BaseAddress.AddressFamily == family));
            var masqueraded = Except($"{ip} daddr", CidrSets.RemoveNested(Masqueraded.Where(cidr => cidr.IsV6 == isV6)));
            return $"oifname \"{spec.GatewayDevice}\" meta nfproto ipv{(isV6 ? 6 : 4)}{otherDevices}{masqueraded} snat {ip} to {ip} saddr";
        });
        // After the chain that gives the node's own connections their source.
        text.Append(CultureInfo.InvariantCulture, $$"""
                chain clients {
                    type nat hook postrouting priority srcnat - 5; policy accept;
                    {{string.Join("\n        ", rules)}}
                }

            """);
    }

    /// <summary>
    /// Refuses node ports and host ports at the gateway's addresses. Other nodes have no flows for these, so their pods' egress rules would miss the server.
    /// </summary>
    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) =>
        from cidr in chain == NodeChain.Postrouting ? [] : PodCidrs
        let addresses = $"{{ {GatewayEndpoint.GatewayOf(cidr)}, {GatewayEndpoint.HostSourceOf(cidr)} }}"
        select $"ct state new ct status dnat ct original {(cidr.IsV6 ? "ip6" : "ip")} daddr {addresses} iifname \"{spec.GatewayDevice}\" reject";

    private static string Except<T>(string field, IEnumerable<T> networks) =>
        string.Join(", ", networks.Distinct()) is [_, ..] list ? $" {field} != {{ {list} }}" : "";
}
