using System.Globalization;
using System.Text;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>Renders the policies for one pod interface as an nftables ruleset for the pod's network namespace. Pure and deterministic.</summary>
/// <remarks>
/// Used for interfaces on bridges whose flows Fabric does not manage. As in the flows, every packet, including replies, is evaluated by the original
/// direction of its connection, so a change ends exactly the connections that it forbids (docs/decisions/0017). The ruleset replaces the whole table in one
/// transaction.
/// </remarks>
public static class PodRuleset
{
    private const char Open = '{', Close = '}';

    private static readonly (bool IsV6, string Word, char Suffix)[] Families = [(false, "ip", '4'), (true, "ip6", '6')];

    /// <param name="policies">Null if no policy selects the pod on this interface.</param>
    public static string Render(InterfaceName device, PodPolicies? policies, PolicyState state)
    {
        // An interface name may contain characters that a table name may not, and two interfaces must not map to the same table.
        var table = $"fabric-{Convert.ToHexStringLower(Encoding.UTF8.GetBytes(device.Value))}";
        // "table" before "delete": deleting a table that does not exist would fail the whole transaction.
        var text = new StringBuilder($"table inet {table}\ndelete table inet {table}\n");
        if (policies is null)
            return text.ToString();
        var rules = policies.Rules.Where(r => state.Rules.ContainsKey(r.Rule)).GroupBy(r => r.Rule)
            .Select(g => new NftRuleWriter(state.Rules[g.Key], [.. g.Select(r => r.Port).OfType<PortRange>().Distinct().Order()], state)).ToList();
        text.Append(CultureInfo.InvariantCulture, $"table inet {table} {Open}\n");
        foreach (var rule in rules)
            rule.WriteSets(text);
        WriteChain("ingress", policies.IsIngressIsolated, PolicyDirection.Ingress);
        WriteChain("egress", policies.IsEgressIsolated, PolicyDirection.Egress);
        WriteHook("input", "iifname", "ingress", "egress");
        WriteHook("output", "oifname", "egress", "ingress");
        return text.Append("}\n").ToString();

        void WriteChain(string name, bool isIsolated, PolicyDirection direction)
        {
            text.Append(CultureInfo.InvariantCulture, $"    chain {name} {Open}\n");
            if (isIsolated && !policies.AwaitsPolicies)
            {
                foreach (var rule in rules.Where(r => r.Rule.Direction == direction))
                    rule.WriteAccepts(text);
            }
            text.Append(isIsolated || policies.AwaitsPolicies ? "        drop\n    }\n" : "        accept\n    }\n");
        }

        // The pod needs neighbour discovery and ICMP errors for its own connections regardless of policies.
        void WriteHook(string hook, string interfaceMatch, string originalChain, string replyChain) => text.Append(CultureInfo.InvariantCulture, $"""
                chain {hook} {Open}
                    type filter hook {hook} priority filter; policy accept;
                    {interfaceMatch} != "{device}" accept
                    icmpv6 type {Open} nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert {Close} accept
                    icmpv6 type {Open} mld-listener-query, mld-listener-report, mld2-listener-report {Close} accept
                    ct state related accept
                    ct direction original goto {originalChain}
                    ct direction reply goto {replyChain}
                    drop
                {Close}

            """);
    }

    /// <param name="NamedPorts">The pod's own ports that an ingress rule names.</param>
    private sealed record NftRuleWriter(PolicyRule Rule, PortRange[] NamedPorts, PolicyState State)
    {
        private readonly PolicyPeer[]? _peers = Rule.Peers is { } sets
            ? [.. sets.SelectMany(set => State.Sets.GetValueOrDefault(set, [])).Distinct().Order()]
            : null;

        /// <summary>Writes the sets of peers that use the rule's own ports. The other peers each have their own port.</summary>
        public void WriteSets(StringBuilder text)
        {
            foreach (var (isV6, family, suffix) in Families)
            {
                if (Blocks(isV6) is not { Count: > 0 } blocks)
                    continue;
                // auto-merge: one CIDR may contain another.
                text.Append(CultureInfo.InvariantCulture, $"""
                        set rule{Rule.Id}v{suffix} {Open}
                            typeof {family} daddr
                            flags interval
                            auto-merge
                            elements = {Open} {string.Join(", ", blocks)} {Close}
                        {Close}

                    """);
            }
        }

        public void WriteAccepts(StringBuilder text)
        {
            var side = Rule.Direction == PolicyDirection.Ingress ? "saddr" : "daddr";
            var ports = Rule.Ports is null && !Rule.HasNamedPorts ? [""] : PortMatches([.. Rule.Ports ?? [], .. NamedPorts]).ToArray();
            foreach (var port in ports)
            {
                if (_peers is null)
                    text.Append(CultureInfo.InvariantCulture, $"        {port}accept\n");
                foreach (var (isV6, family, suffix) in Families)
                {
                    if (Blocks(isV6).Count > 0)
                        text.Append(CultureInfo.InvariantCulture, $"        {port}ct original {family} {side} @rule{Rule.Id}v{suffix} accept\n");
                }
            }
            foreach (var group in (_peers ?? []).Where(p => p.Port is not null).GroupBy(p => (p.Port!.Value, p.Block.Network.IsV6)).OrderBy(g => g.Key.Value))
            {
                var family = group.Key.IsV6 ? "ip6" : "ip";
                text.Append(CultureInfo.InvariantCulture,
                    $"        {PortMatches([group.Key.Value]).Single()}ct original {family} {side} {Open} {string.Join(", ", group.Select(p => p.Block))} {Close} accept\n");
            }
        }

        private List<Cidr> Blocks(bool isV6) => [.. (_peers ?? []).Where(p => p.Port is null && p.Block.Network.IsV6 == isV6).Select(p => p.Block)];

        private static string Number(ushort port) => port.ToString(CultureInfo.InvariantCulture);

        private static IEnumerable<string> PortMatches(PortRange[] ports)
        {
            foreach (var protocol in ports.GroupBy(p => p.Protocol).OrderBy(g => g.Key))
            {
                var match = string.Create(CultureInfo.InvariantCulture, $"meta l4proto {protocol.Key} ");
                if (protocol.Any(p => p.IsAll))
                {
                    yield return match;
                    continue;
                }
                foreach (var port in protocol.Distinct().Order())
                    yield return $"{match}ct original proto-dst {(port.First == port.Last ? Number(port.First) : $"{Number(port.First)}-{Number(port.Last)}")} ";
            }
        }
    }
}
