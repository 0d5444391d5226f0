using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The nftables rules that DNAT Service connections towards the gateway device. Empty if another proxy handles them.</summary>
internal sealed class NodeServiceRules : INodeRules
{
    private const char Open = '{', Close = '}';

    /// <summary>The name prefix of the maps and the chain for <see cref="NodeServices.OwnMappings"/>, which apply only to the host's own connections.</summary>
    private const string HostPrefix = "own_";

    private static readonly (AddressFamily Family, string Keyword, char Suffix, string ExcludedAddresses)[] s_families =
        [(AddressFamily.InterNetwork, "ip", '4', "127.0.0.0/8"), (AddressFamily.InterNetworkV6, "ip6", '6', "{ ::1, fe80::/10 }")];

    /// <summary>The maps and chains. Only the maps grow, with the Services' ports.</summary>
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        if (spec.Services is not { } services)
            return;
        string[] prefixes = services.OwnMappings.Count > 0 ? [HostPrefix, ""] : [""];
        foreach (var prefix in prefixes)
            WriteLookup(text, prefix, prefix == HostPrefix ? services.OwnMappings : services.Mappings, services.NodePortNetworks);
        var output = prefixes.Select(prefix => $"jump {prefix}services").Concat(services.HasLocalhostPorts
            ? prefixes.Select(prefix => $"ip daddr 127.0.0.0/8 dnat ip to meta l4proto . th dport map @{prefix}service_ports4") : []);
        // The bridge has already translated pods' connections, so they arrive here with another destination. These chains run before kube-proxy's,
        // because a connection's first translation wins.
        text.Append(CultureInfo.InvariantCulture, $"""
                chain services_prerouting {Open}
                    type nat hook prerouting priority dstnat - 10; policy accept;
                    iifname != "{spec.GatewayDevice}" jump services
                {Close}
                chain services_output {Open}
                    type nat hook output priority -110; policy accept;
                    {string.Join("\n        ", output)}
                {Close}

            """);
    }

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) =>
        from source in spec.Services?.Masqueraded ?? []
        from rule in MasqueradeRules(chain, spec, $"{(source.AddressFamily == AddressFamily.InterNetwork ? "ip" : "ip6")} saddr {source}")
        select rule;

    private static string[] MasqueradeRules(NodeChain chain, NodeRulesetSpec spec, string source) => chain switch
    {
        NodeChain.Postrouting => [$"oifname != \"{spec.GatewayDevice}\" {source} masquerade"],
        // Neither end is a pod, so both may announce the underlay's MSS. The ICMP error for a full segment would lower another node's path MTU
        // for this one, and so for their tunnel.
        NodeChain.Forward => [$"tcp flags & syn == syn ct original {source} tcp option maxseg size set rt mtu"],
        _ => [],
    };

    /// <summary>Writes the DNAT maps for the mappings, and the chain that applies them.</summary>
    private static void WriteLookup(StringBuilder text, string prefix, IReadOnlyList<NodePortMapping> all, IReadOnlyList<IPNetwork> nodePortNetworks)
    {
        foreach (var (family, _, suffix, _) in s_families)
        {
            var mappings = all.Where(m => m.Target.AddressFamily == family).ToLookup(m => m.Address is null);
            WriteMap(text, $"{prefix}services{suffix}", $"ipv{suffix}_addr . inet_proto . inet_service", suffix, mappings[false]);
            WriteMap(text, $"{prefix}service_ports{suffix}", "inet_proto . inet_service", suffix, mappings[true]);
        }
        text.Append(CultureInfo.InvariantCulture, $"    chain {prefix}services {Open}\n");
        foreach (var (family, keyword, suffix, excluded) in s_families)
        {
            text.Append(CultureInfo.InvariantCulture,
                $"        dnat {keyword} to {keyword} daddr . meta l4proto . th dport map @{prefix}services{suffix}\n");
            string[] networks = [.. nodePortNetworks.Where(n => n.BaseAddress.AddressFamily == family).Select(n => n.ToString()).Distinct()];
            if (networks.Length == 0 && nodePortNetworks.Count > 0)
                continue;
            var networkMatch = networks.Length == 0 ? "" : $" {keyword} daddr {Open} {string.Join(", ", networks)} {Close}";
            text.Append(CultureInfo.InvariantCulture,
                $"        fib daddr type local {keyword} daddr != {excluded}{networkMatch} "
                + $"dnat {keyword} to meta l4proto . th dport map @{prefix}service_ports{suffix}\n");
        }
        text.Append("    }\n");
    }

    private static void WriteMap(StringBuilder text, string name, string key, char suffix, IEnumerable<NodePortMapping> mappings)
    {
        text.Append(CultureInfo.InvariantCulture, $"    map {name} {Open}\n        type {key} : ipv{suffix}_addr . inet_service;\n");
        var elements = string.Join(", ", mappings.Select(
            m => string.Create(CultureInfo.InvariantCulture, $"{(m.Address is { } address ? $"{address} . " : "")}{m.Protocol} . {m.Port} : {m.Target} . {m.TargetPort}")));
        if (elements.Length > 0)
            text.Append(CultureInfo.InvariantCulture, $"        elements = {Open} {elements} {Close};\n");
        text.Append("    }\n");
    }
}
