using System.Collections.Immutable;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>
/// The nftables rules that let pods with PodIPPool addresses keep their source address: on connections to ClusterIPs, which kube-proxy would masquerade,
/// and with <c>masquerade: false</c> also on those to external destinations.
/// </summary>
/// <param name="Peers">Other nodes. Connections to them stay masqueraded: a node would reply through its bridge, which has not seen the request.</param>
internal sealed record SourceNatRules(ImmutableArray<IpPool> Pools, ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> Peers)
    : IHostSetup, INodeRules
{
    private static readonly SourceNatRules s_none = new([], NodeState.Initial.Tunnels);

    private IEnumerable<Family> Unmasqueraded => FamiliesOf(Pools.Where(pool => !pool.Masquerade));

    public static SourceNatRules Of(NodeState state) =>
        state.IpPools.Pools is [_, ..] pools ? new(pools, pools.All(pool => pool.Masquerade) ? s_none.Peers : state.Tunnels) : s_none;

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) => Pools.IsEmpty ? spec : spec with { Extensions = [.. spec.Extensions, this] };

    public void Apply(HostNetwork host, IHostSetup? previous)
    {
    }

    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        foreach (var family in Unmasqueraded)
        {
            var addresses = Peers.Values.SelectMany(peer => peer.Vteps.Concat(peer.Addresses ?? [])).Where(a => a.IsV6 == family.IsV6).Distinct().ToList();
            var elements = addresses.Count == 0 ? "" : $" elements = {SetOf(addresses)};";
            text.Append(CultureInfo.InvariantCulture, $"    set othernodes{family.Version} {{ typeof {family.Ip} daddr;{elements} }}\n");
        }
        // Runs after Fabric's main postrouting chain, which SNATs hairpin traffic, and before kube-proxy's.
        text.Append("    chain poolsources {\n        type nat hook postrouting priority srcnat - 5; policy accept;\n");
        foreach (var family in FamiliesOf(Pools))
            text.Append(CultureInfo.InvariantCulture, $"        {PreserveSourceRule(family, spec)}\n");
        text.Append("    }\n");
    }

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) => chain != NodeChain.Postrouting ? [] :
        Unmasqueraded.Select(family => $"oifname != \"{spec.GatewayDevice}\" {family.FromPools} {family.Ip} daddr != @othernodes{family.Version} accept");

    /// <summary>kube-proxy masquerades clients outside its one cluster CIDR. An earlier translation to the same address prevents that.</summary>
    private static string PreserveSourceRule(Family family, NodeRulesetSpec spec)
    {
        var services = spec.ServiceCidrs.Where(cidr => cidr.BaseAddress.AddressFamily is AddressFamily.InterNetworkV6 == family.IsV6).ToList();
        var target = services.Count > 0 ? SetOf(services) : $"!= @cluster{family.Version} ct status dnat";
        return $"oifname \"{spec.GatewayDevice}\" {family.FromPools} ct original {family.Ip} daddr {target} snat {family.Ip} to {family.Ip} saddr";
    }

    private static IEnumerable<Family> FamiliesOf(IEnumerable<IpPool> pools) =>
        pools.SelectMany(pool => pool.Subnets).GroupBy(subnet => subnet.Cidr.IsV6, subnet => subnet.Cidr, (isV6, subnets) => new Family(isV6, subnets));

    private static string SetOf<T>(IEnumerable<T> elements) => $"{{ {string.Join(", ", elements)} }}";

    private sealed record Family(bool IsV6, IEnumerable<Cidr> Subnets)
    {
        public string Ip => IsV6 ? "ip6" : "ip";

        public int Version => IsV6 ? 6 : 4;

        public string FromPools => $"{Ip} saddr {SetOf(Subnets)}";
    }
}
