using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>The nftables rules that make kube-proxy serve a pool's pods like other pods at Services with <c>externalTrafficPolicy: Local</c>.</summary>
/// <remarks>
/// kube-proxy recognizes pods by their source address. So a connection's first packet has the network address of the node's pod CIDR as its source while it
/// passes the NAT hook. Conntrack has recorded the real source before, and nothing else sees the other one.
/// </remarks>
internal sealed record LocalServiceRules(ImmutableArray<IpPool> Pools, ImmutableArray<Cidr> PodCidrs, ImmutableArray<LocalFrontend> Frontends)
    : IHostSetup, INodeRules
{
    public static LocalServiceRules None { get; } = new([], [], []);

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) => Frontends.IsEmpty ? spec : spec with { Extensions = [.. spec.Extensions, this] };

    public void Apply(HostNetwork host, IHostSetup? previous)
    {
    }

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) => [];

    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        var (replace, restore) = (new List<string>(), new List<string>());
        foreach (var podCidr in PodCidrs)
        {
            var (ip, version) = podCidr.IsV6 ? ("ip6", 6) : ("ip", 4);
            var source = podCidr.Network;
            var subnets = Pools.SelectMany(pool => pool.Subnets).Select(subnet => subnet.Cidr).Where(cidr => cidr.IsV6 == podCidr.IsV6).ToList();
            if (subnets.Count == 0)
                continue;
            var frontends = Frontends.Where(frontend => frontend.IsV6 == podCidr.IsV6 && Admits(frontend, subnets, source)).ToLookup(f => f.Address is null);
            WriteSet(text, $"localports{version}", "inet_proto . inet_service", frontends[true]);
            WriteSet(text, $"localservices{version}", $"ipv{version}_addr . inet_proto . inet_service", frontends[false]);
            var firstPacket = $"iifname \"{spec.GatewayDevice}\" ct state new";
            var fromPools = $"{firstPacket} {ip} saddr {{ {string.Join(", ", subnets)} }}";
            replace.Add($"{fromPools} meta l4proto . th dport @localports{version} fib daddr type local {ip} saddr set {source}");
            replace.Add($"{fromPools} {ip} daddr . meta l4proto . th dport @localservices{version} {ip} saddr set {source}");
            restore.Add($"{firstPacket} {ip} saddr {source} {ip} saddr set ct original {ip} saddr");
        }
        WriteChain(text, "poolclients", "dstnat - 1", replace);
        WriteChain(text, "poolclients_restore", "dstnat + 1", restore);
    }

    /// <summary>In iptables mode, kube-proxy checks source ranges in the NAT hook, so the other source must not change the outcome.</summary>
    private static bool Admits(LocalFrontend frontend, List<Cidr> subnets, IpAddress source) => frontend.SourceRanges is not [_, ..] ranges
        || ranges.Any(range => range.Contains(source)) && subnets.TrueForAll(subnet => ranges.Any(range => range.Contains(subnet)));

    private static void WriteSet(StringBuilder text, string name, string type, IEnumerable<LocalFrontend> frontends)
    {
        var keys = frontends.Select(f => string.Create(CultureInfo.InvariantCulture, $"{(f.Address is { } a ? $"{a} . " : "")}{f.Protocol} . {f.Port}"));
        var elements = string.Join(", ", keys.Distinct(StringComparer.Ordinal));
        text.Append(CultureInfo.InvariantCulture, $"    set {name} {{ type {type};{(elements.Length == 0 ? "" : $" elements = {{ {elements} }};")} }}\n");
    }

    private static void WriteChain(StringBuilder text, string name, string priority, List<string> rules) => text
        .Append(CultureInfo.InvariantCulture, $"    chain {name} {{\n        type filter hook prerouting priority {priority}; policy accept;\n")
        .AppendJoin("", rules.Select(rule => $"        {rule}\n")).Append("    }\n");
}

/// <summary>An address and port at which a Service with <c>externalTrafficPolicy: Local</c> serves external clients.</summary>
/// <param name="Address">Null for a node port.</param>
/// <param name="Protocol">As nft writes it.</param>
/// <param name="SourceRanges">Empty if all clients are admitted.</param>
internal sealed record LocalFrontend(bool IsV6, IpAddress? Address, string Protocol, int Port, ImmutableArray<Cidr> SourceRanges);
