using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The part of a node's table that leads connections to Services to the gateway device; empty where somebody else serves them.</summary>
internal sealed class NodeServiceRules : INodeRules
{
    private const char Open = '{', Close = '}';

    private static readonly (AddressFamily Family, string Word, char Suffix, string NeverPorts)[] s_families =
        [(AddressFamily.InterNetwork, "ip", '4', "127.0.0.0/8"), (AddressFamily.InterNetworkV6, "ip6", '6', "{ ::1, fe80::/10 }")];

    /// <summary>The maps and chains. Only the maps grow, with the Services' ports.</summary>
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        if (spec.Services is not { } services)
            return;
        foreach (var (family, _, suffix, _) in s_families)
        {
            var mappings = services.Mappings.Where(m => m.Target.AddressFamily == family).ToLookup(m => m.Address is null);
            WriteMap(text, $"services{suffix}", $"ipv{suffix}_addr . inet_proto . inet_service", suffix, mappings[false]);
            WriteMap(text, $"service_ports{suffix}", "inet_proto . inet_service", suffix, mappings[true]);
        }
        text.Append(CultureInfo.InvariantCulture, $"    chain services {Open}\n");
        foreach (var (family, word, suffix, never) in s_families)
        {
            text.Append(CultureInfo.InvariantCulture,
                $"        dnat {word} to {word} daddr . meta l4proto . th dport map @services{suffix}\n");
            string[] networks = [.. services.NodePortNetworks.Where(n => n.BaseAddress.AddressFamily == family).Select(n => n.ToString()).Distinct()];
            if (networks.Length == 0 && services.NodePortNetworks.Count > 0)
                continue;
            var only = networks.Length == 0 ? "" : $" {word} daddr {Open} {string.Join(", ", networks)} {Close}";
            text.Append(CultureInfo.InvariantCulture,
                $"        fib daddr type local {word} daddr != {never}{only} dnat {word} to meta l4proto . th dport map @service_ports{suffix}\n");
        }
        // Pods' connections are translated in the bridge, and come from there as those to somebody else. Before kube-proxy's chains, because a connection is
        // translated once.
        text.Append(CultureInfo.InvariantCulture, $"""
                {Close}
                chain services_prerouting {Open}
                    type nat hook prerouting priority dstnat - 10; policy accept;
                    iifname != "{spec.GatewayDevice}" jump services
                {Close}
                chain services_output {Open}
                    type nat hook output priority -110; policy accept;
                    jump services
                {Close}

            """);
    }

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) =>
        from source in chain == NodeChain.Postrouting ? spec.Services?.Masqueraded ?? [] : []
        let word = source.AddressFamily == AddressFamily.InterNetwork ? "ip" : "ip6"
        select $"oifname != \"{spec.GatewayDevice}\" {word} saddr {source} masquerade";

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
