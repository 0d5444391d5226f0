using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The nftables rules that forward host ports to pods. Empty if there are no host ports.</summary>
internal sealed class NodePortRules : INodeRules
{
    private const char Open = '{', Close = '}';

    /// <summary>Writes the DNAT chains for host ports.</summary>
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        Validate(spec);
        if (spec.PortMappings.Count == 0)
            return;
        text.Append(CultureInfo.InvariantCulture, $"    chain node_ports {Open}\n");
        // In IPVS mode, kube-proxy assigns all Service IPs to the node. Host ports must not apply to these addresses.
        foreach (var services in spec.ServiceCidrs.Distinct())
            text.Append(CultureInfo.InvariantCulture, $"        {FamilyKeyword(services.BaseAddress.AddressFamily)} daddr {services} return\n");
        foreach (var mapping in spec.PortMappings)
        {
            var family = mapping.Target.AddressFamily;
            var match = family == AddressFamily.InterNetwork ? "meta nfproto ipv4" : "meta nfproto ipv6";
            if (mapping.Address is { } address)
                match = $"{FamilyKeyword(family)} daddr {address}";
            var target = family == AddressFamily.InterNetwork ? $"{mapping.Target}" : $"[{mapping.Target}]";
            text.Append(CultureInfo.InvariantCulture,
                $"        {match} {mapping.Protocol} dport {mapping.Port} dnat {FamilyKeyword(family)} to {target}:{mapping.TargetPort}\n");
        }
        // Runs after kube-proxy's chains at priority dstnat, so that a Service takes precedence over a host port.
        text.Append(CultureInfo.InvariantCulture, $"""
                {Close}
                chain prerouting {Open}
                    type nat hook prerouting priority dstnat + 10; policy accept;
                    fib daddr type local jump node_ports
                {Close}
                chain output {Open}
                    type nat hook output priority -90; policy accept;
                    fib daddr type local jump node_ports
                {Close}

            """);
    }

    /// <exception cref="ArgumentException">A value can't be expressed in nft syntax.</exception>
    private static void Validate(NodeRulesetSpec spec)
    {
        foreach (var mapping in spec.PortMappings.Concat(spec.Services?.Mappings ?? []).Concat(spec.Services?.OwnMappings ?? []))
        {
            if (mapping.Protocol is not ("tcp" or "udp" or "sctp"))
                throw new ArgumentException($"'{mapping.Protocol}' is not tcp, udp or sctp", nameof(spec));
            if (mapping.Port is < 1 or > 65535 || mapping.TargetPort is < 1 or > 65535)
                throw new ArgumentException($"{mapping.Port} and {mapping.TargetPort} must both be ports", nameof(spec));
            if (mapping.Address is { } address && address.AddressFamily != mapping.Target.AddressFamily)
                throw new ArgumentException($"{address} and {mapping.Target} are of different families", nameof(spec));
        }
    }

    private static string FamilyKeyword(AddressFamily family) => family == AddressFamily.InterNetwork ? "ip" : "ip6";
}
