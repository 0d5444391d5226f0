using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>The nftables rules that SNAT pod traffic from the whole cluster to this node's egress IPs. Empty if the node has none.</summary>
/// <remarks>
/// The bridge selects the egress IP through the source MAC. Routing rules and the postrouting chain can't see the MAC, so it is converted to a packet
/// mark. NAT is decided once per connection, so a connection that was translated to another address is dropped.
/// </remarks>
internal sealed class NodeEgressRules : INodeRules
{
    private const char Open = '{', Close = '}';

    private const string IsMarked = "meta mark & 0xfffff000 == 0xfab10000";

    private static readonly (AddressFamily Family, string Keyword, char Suffix)[] s_families =
        [(AddressFamily.InterNetwork, "ip", '4'), (AddressFamily.InterNetworkV6, "ip6", '6')];

    /// <summary>Writes the maps and chains for packets with an egress source MAC.</summary>
    public void WriteChains(StringBuilder text, NodeRulesetSpec spec)
    {
        Validate(spec);
        if (spec.EgressMac is null)
            return;
        foreach (var (family, keyword, suffix) in s_families)
        {
            var egressIps = spec.Egress.Where(e => e.Address.AddressFamily == family).ToArray();
            WriteSet(text, $"map egress{suffix}", $"typeof meta mark : {keyword} saddr", egressIps.Select(e => $"{MarkOf(e)} : {e.Address}"));
            // The current (source MAC, egress IP) pairs. An existing connection is kept only if it was translated to its MAC's current egress IP.
            WriteSet(text, $"set egress_kept{suffix}", $"type ether_addr . ipv{suffix}_addr", egressIps.Select(e => $"{MacOf(spec, e.Number)} . {e.Address}"));
        }
        WriteSet(text, "map egress_marks", "typeof ether saddr : meta mark",
            spec.Egress.DistinctBy(e => e.Number).Select(e => $"{MacOf(spec, e.Number)} : {MarkOf(e)}"));
        text.Append(CultureInfo.InvariantCulture, $"""
                chain egress_prerouting {Open}
                    type filter hook prerouting priority mangle; policy accept;
                    iifname "{spec.GatewayDevice}" meta mark set ether saddr map @egress_marks
                {Close}
                chain egress {Open}
                    oifname "{spec.GatewayDevice}" drop comment "what leaves the cluster does not come back into it"
                    ct status confirmed ether saddr . ct reply ip daddr @egress_kept4 accept
                    ct status confirmed ether saddr . ct reply ip6 daddr @egress_kept6 accept
                    ct status confirmed drop
                    meta mark set ether saddr map @egress_marks accept
                    drop
                {Close}

            """);
    }

    public IEnumerable<string> RulesOf(NodeChain chain, NodeRulesetSpec spec) => spec.EgressMac is null ? [] : chain switch
    {
        NodeChain.Forward => [$"{FromBridge(spec)} jump egress"],
        // Pods of other nodes must not reach this node's own addresses this way.
        NodeChain.Input => [$"{FromBridge(spec)} drop"],
        NodeChain.Postrouting => [$"{IsMarked} snat ip to meta mark map @egress4", $"{IsMarked} snat ip6 to meta mark map @egress6", $"{IsMarked} drop"],
    };

    /// <exception cref="ArgumentException">The base MAC is invalid, or an egress IP's number does not fit into that MAC's last 12 bits.</exception>
    private static void Validate(NodeRulesetSpec spec)
    {
        if (spec.EgressMac is not { } mac)
        {
            if (spec.Egress.Count > 0)
                throw new ArgumentException("egress IPs require EgressMac", nameof(spec));
            return;
        }
        if (mac.Length != 17 || !mac.EndsWith("0:00", StringComparison.Ordinal) || !System.Net.NetworkInformation.PhysicalAddress.TryParse(mac, out _))
            throw new ArgumentException($"'{mac}' is not a MAC whose last 12 bits are 0", nameof(spec));
        if (spec.Egress.FirstOrDefault(e => e.Number is < 1 or > 4095) is { } invalid)
            throw new ArgumentException($"{invalid.Number} is not a number from 1 to 4095", nameof(spec));
    }

    private static string FromBridge(NodeRulesetSpec spec) => $"iifname \"{spec.GatewayDevice}\" ether saddr & ff:ff:ff:ff:f0:00 == {spec.EgressMac}";

    private static string MarkOf(NodeEgress egress) => string.Create(CultureInfo.InvariantCulture, $"0x{egress.Mark:x}");

    private static string MacOf(NodeRulesetSpec spec, int number) =>
        string.Create(CultureInfo.InvariantCulture, $"{spec.EgressMac![..^4]}{number >> 8:x}:{number & 0xff:x2}");

    private static void WriteSet(StringBuilder text, string name, string type, IEnumerable<string> elements)
    {
        text.Append(CultureInfo.InvariantCulture, $"    {name} {Open}\n        {type};\n");
        var all = string.Join(", ", elements.Order(StringComparer.Ordinal));
        if (all.Length > 0)
            text.Append(CultureInfo.InvariantCulture, $"        elements = {Open} {all} {Close};\n");
        text.Append("    }\n");
    }
}
