using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Linux.Nftables;

/// <summary>Renders the nftables rules that a node needs besides its OpenFlow flows, as nft text: pure and deterministic.</summary>
/// <remarks>
/// The gateway device connects the host to the pods' bridge. The host identity is the gateway's address that the host uses as its source towards pods.
/// The text replaces the whole table in one transaction, so there is no moment without it and applying it twice
/// changes nothing. Established connections keep their translation. An <c>accept</c> ends only this table's chain: a
/// drop in another table still applies.
/// </remarks>
public static class NodeRuleset
{
    /// <summary>Renders the table.</summary>
    /// <exception cref="ArgumentException">A name is invalid in nft syntax, or an address is of the wrong family.
    /// </exception>
    public static string Render(NodeRulesetSpec spec)
    {
        Validate(spec);
        var text = new StringBuilder();
        // "table" before "delete": deleting a table that does not exist would fail the whole transaction.
        text.Append(CultureInfo.InvariantCulture, $"""
            table inet {spec.TableName}
            delete table inet {spec.TableName}
            table inet {spec.TableName} {Open}

            """);
        var noMasquerade = spec.ClusterCidrs.Concat(spec.NoMasqueradeCidrs).ToArray();
        foreach (var (family, suffix) in Families)
        {
            // cluster: all pods' addresses. direct: destinations that pods reach without masquerading. vteps: all nodes' tunnel endpoints.
            WriteSet(text, $"cluster{suffix}", suffix, Networks(spec.ClusterCidrs, family), isInterval: true);
            WriteSet(text, $"direct{suffix}", suffix, Networks(noMasquerade, family), isInterval: true);
            WriteSet(text, $"vteps{suffix}", suffix, Addresses(spec.Vteps, family), isInterval: false);
            // itself: detects a pod that connects to itself. nft can't compare a packet's source with its destination, so the set has (source, source) pairs.
            text.Append(CultureInfo.InvariantCulture, $"""
                    set itself{suffix} {Open}
                        type ipv{suffix}_addr . ipv{suffix}_addr;
                        size 65535;
                        flags dynamic,timeout;
                        timeout 10s;
                    {Close}

                """);
            // others: subnets of other host devices, such as a Linux bridge, that lie within the cluster CIDRs. Their traffic is not masqueraded here.
            if (Networks(spec.OthersNetworks, family) is { Length: > 0 } foreignSubnets)
                WriteSet(text, $"others{suffix}", suffix, foreignSubnets, isInterval: true);
        }
        foreach (var part in spec.Parts)
            part.WriteChains(text, spec);
        WriteForwardAndInput(text, spec);
        WritePostrouting(text, spec);
        return text.Append("}\n").ToString();
    }

    /// <summary>The match of the overlay's packets.</summary>
    internal static string TunnelMatch(NodeRulesetSpec spec) => spec.OverlayUdpPort is { } port ? $"udp dport {port}" : "meta l4proto 47";

    private const char Open = '{', Close = '}';

    private static readonly (AddressFamily Family, char Suffix)[] Families =
        [(AddressFamily.InterNetwork, '4'), (AddressFamily.InterNetworkV6, '6')];

    /// <summary>The rules that all sections of the table add to a chain, each on a new line.</summary>
    private static string RulesOf(NodeChain chain, NodeRulesetSpec spec) =>
        string.Concat(spec.Parts.SelectMany(part => part.RulesOf(chain, spec)).Select(rule => $"\n        {rule}"));

    /// <summary>Both chains drop tunnel packets that pods send to a tunnel endpoint, which would take them for a peer node's.</summary>
    private static void WriteForwardAndInput(StringBuilder text, NodeRulesetSpec spec)
    {
        var gateway = spec.GatewayDevice;
        var tunnel = TunnelMatch(spec);
        // A rule begins with the match that most packets fail: forwarded packets mostly come from the gateway, and local ones mostly don't.
        text.Append(CultureInfo.InvariantCulture, $"""
                chain forward {Open}
                    type filter hook forward priority filter; policy accept;
                    {tunnel} iifname "{gateway}" ip daddr @vteps4 drop comment "pods forge no overlay packets"
                    {tunnel} iifname "{gateway}" ip6 daddr @vteps6 drop comment "pods forge no overlay packets"{RulesOf(NodeChain.Forward, spec)}
                {Close}

            """);
        // A pod's packets to this node's own tunnel endpoint are delivered and not forwarded, so the input chain must drop them.
        text.Append(CultureInfo.InvariantCulture, $"""
                chain input {Open}
                    type filter hook input priority filter; policy accept;
                    iifname "{gateway}" ip daddr @vteps4 {tunnel} drop comment "pods forge no overlay packets"
                    iifname "{gateway}" ip6 daddr @vteps6 {tunnel} drop comment "pods forge no overlay packets"{RulesOf(NodeChain.Input, spec)}
                {Close}

            """);
    }

    private static void WritePostrouting(StringBuilder text, NodeRulesetSpec spec)
    {
        var gateway = spec.GatewayDevice;
        // Before kube-proxy's chain at srcnat, which would masquerade the host's packets to the gateway's first address, not the host identity.
        text.Append(CultureInfo.InvariantCulture, $"""
                chain postrouting {Open}
                    type nat hook postrouting priority srcnat - 10; policy accept;{RulesOf(NodeChain.Postrouting, spec)}

            """);
        WriteHairpin(text, spec);
        if (spec.HostIdentityV4 is { } v4)
            text.Append(CultureInfo.InvariantCulture, $"""
                        oifname "{gateway}" ip saddr != {v4} fib saddr type local snat ip to {v4}

                """);
        if (spec.HostIdentityV6 is { } v6)
        {
            var exempt = $"{Open} {v6}, fe80::/10 {Close}";
            text.Append(CultureInfo.InvariantCulture, $"""
                        oifname "{gateway}" ip6 saddr != {exempt} fib saddr type local snat ip6 to {v6}

                """);
        }
        foreach (var (family, suffix) in Families)
        {
            var keyword = family == AddressFamily.InterNetwork ? "ip" : "ip6";
            var pods = $"{keyword} saddr @cluster{suffix}" + (Networks(spec.OthersNetworks, family).Length > 0 ? $" {keyword} saddr != @others{suffix}" : "");
            text.Append(CultureInfo.InvariantCulture, $"""
                        oifname != "{gateway}" {pods} {keyword} daddr != @direct{suffix} masquerade

                """);
        }
        text.Append("    }\n");
    }

    /// <summary>
    /// SNATs hairpin traffic: a pod that reaches itself through a Service or host port would otherwise reply to itself directly. The new source is
    /// the host identity, which no policy blocks.
    /// </summary>
    private static void WriteHairpin(StringBuilder text, NodeRulesetSpec spec)
    {
        foreach (var (identity, keyword, suffix) in new[] { (spec.HostIdentityV4, "ip", '4'), (spec.HostIdentityV6, "ip6", '6') })
        {
            if (identity is null)
                continue;
            var pod = $"oifname \"{spec.GatewayDevice}\" {keyword} saddr @cluster{suffix}";
            text.Append(CultureInfo.InvariantCulture, $"""
                        {pod} update @itself{suffix} {Open} {keyword} saddr . {keyword} saddr {Close}
                        {pod} {keyword} saddr . {keyword} daddr @itself{suffix} snat {keyword} to {identity}

                """);
        }
    }

    private static void WriteSet(StringBuilder text, string name, char suffix, string[] elements, bool isInterval)
    {
        text.Append(CultureInfo.InvariantCulture, $"    set {name} {Open}\n        typeof {(suffix == '4' ? "ip" : "ip6")} daddr;\n");
        if (isInterval)
            // auto-merge: one CIDR may lie in another.
            text.Append("        flags interval;\n        auto-merge;\n");
        if (elements.Length > 0)
            text.Append(CultureInfo.InvariantCulture,
                $"        elements = {Open} {string.Join(", ", elements)} {Close};\n");
        text.Append("    }\n");
    }

    private static string[] Networks(IEnumerable<IPNetwork> networks, AddressFamily family) =>
        [.. networks.Where(n => n.BaseAddress.AddressFamily == family).Select(n => n.ToString())
            .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    private static string[] Addresses(IEnumerable<IPAddress> addresses, AddressFamily family) =>
        [.. addresses.Where(a => a.AddressFamily == family).Select(a => a.ToString())
            .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    private static void Validate(NodeRulesetSpec spec)
    {
        ValidateName(spec.TableName, nameof(spec));
        // Inside quotes nft takes a trailing * for a pattern.
        if (!Pods.PodLink.IsValidInterfaceName(spec.GatewayDevice)
            || spec.GatewayDevice.AsSpan().IndexOfAny("\"*\\") >= 0)
            throw new ArgumentException($"'{spec.GatewayDevice}' is not a device name nft can match", nameof(spec));
        if (spec.HostIdentityV4 is { AddressFamily: not AddressFamily.InterNetwork }
            || spec.HostIdentityV6 is { AddressFamily: not AddressFamily.InterNetworkV6 })
            throw new ArgumentException("a host identity is of the wrong family", nameof(spec));
        if (spec.RefusedMac is { } mac && !(mac.Length == 17 && System.Net.NetworkInformation.PhysicalAddress.TryParse(mac, out _)))
            throw new ArgumentException($"'{mac}' is not a MAC", nameof(spec));
        if (spec.OverlayUdpPort is < 1 or > 65535)
            throw new ArgumentException($"{spec.OverlayUdpPort} is not a UDP port", nameof(spec));
    }

    private static void ValidateName(string name, string parameter)
    {
        if (name.Length is 0 or > 64 || !char.IsAsciiLetter(name[0])
            || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-'))
            throw new ArgumentException($"'{name}' is not a table name", parameter);
    }
}
