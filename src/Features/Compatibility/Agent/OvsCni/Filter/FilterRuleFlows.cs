using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;
using static Fabric.Compatibility.Agent.FilterLayout;

namespace Fabric.Compatibility.Agent;

/// <summary>The flows of a filter bridge for the allow rules of one direction. Their number grows with the sum of peers and ports.</summary>
internal static class FilterRuleFlows
{
    private const ushort MarkPriority = 300, AllowPriority = 200, ClausePriority = 100;

    public static IEnumerable<Flow> Of(PortFilter filter, PolicyDirection direction)
    {
        var table = RulesOf(direction);
        if (!filter.IsIsolated(direction))
            return [Allow(Match.Any)];
        var allowed = new List<Match>();
        var clauses = new List<(Match Match, FlowAction Clause)>();
        var rules = filter.Rules.Where(r => r.Direction == direction).ToArray();
        var sets = rules.SelectMany(rule => rule.Peers ?? []).Distinct().ToDictionary(set => set, set => filter.Sets[set]);
        var marks = new ExceptionMarks(sets, ExceptionBits);
        foreach (var rule in rules)
        {
            var members = (rule.Peers ?? []).SelectMany(marks.PeersOf).Select(member => (member.Peer.Port, Match: ToPeer(member.Peer, member.Mark))).ToArray();
            // The named port of an egress rule has a number for each peer.
            allowed.AddRange(members.Where(peer => peer.Port is not null).SelectMany(peer => ToPorts(peer.Match, peer.Port!.Value)));
            var peers = members.Where(peer => peer.Port is null).Select(peer => peer.Match);
            var namedPorts = filter.Pod.Rules.Where(applied => applied.Rule == rule.Id).Select(applied => applied.Port).OfType<PortRange>();
            var ports = (rule.Ports ?? []).Concat(namedPorts).SelectMany(range => ToPorts(Match.Any, range));
            var hasPorts = rule.Ports is not null || rule.HasNamedPorts;
            if (rule.Peers is null)
            {
                allowed.AddRange(hasPorts ? ports : [Match.Any]);
            }
            else if (!hasPorts)
            {
                allowed.AddRange(peers);
            }
            else
            {
                allowed.Add(Match.Any.ConjId(rule.Id));
                clauses.AddRange(peers.Select(match => (match, FlowAction.Conjunction(rule.Id, 1, 2))));
                clauses.AddRange(ports.Select(match => (match, FlowAction.Conjunction(rule.Id, 2, 2))));
            }
        }
        return
        [
            .. ExceptionFlows(marks, direction),
            .. allowed.Distinct().Select(Allow),
            .. clauses.Distinct().GroupBy(c => c.Match, c => c.Clause).Select(same => FilterFlows.New(table, ClausePriority, same.Key, [.. same])),
        ];

        Flow Allow(Match match) => FilterFlows.New(table, AllowPriority, match, FlowAction.GotoTable(Output));
    }

    /// <summary>Looks the peer up among the exceptions, and then searches the rules' table again.</summary>
    private static IEnumerable<Flow> ExceptionFlows(ExceptionMarks marks, PolicyDirection direction)
    {
        var (rules, exceptions) = (RulesOf(direction), direction == PolicyDirection.Ingress ? IngressExceptions : EgressExceptions);
        Flow[] lookup = [.. marks.Lookup().Select(exception => FilterFlows.New(exceptions, exception.Priority, ToPeer(exception.Block), exception.Mark))];
        var start = FilterFlows.New(rules, MarkPriority, Match.Any.Reg(HasExceptionBits, 0),
            FlowAction.Load(HasExceptionBits, 1), FlowAction.Resubmit(exceptions), FlowAction.Resubmit(rules));
        return lookup.Length == 0 ? [] : [start, .. lookup];
    }

    private static Match ToPeer(PolicyPeer peer, Subfield? mark) => mark is { } isExcepted ? ToPeer(peer.Block).Reg(isExcepted, 0) : ToPeer(peer.Block);

    private static Match ToPeer(Cidr block)
    {
        var family = Match.Any.Family(block.IsV6);
        var hostBits = block.Network.Width - block.PrefixLength;
        return block.PrefixLength == 0 ? family : family.Reg(Peer(block.IsV6, block.PrefixLength), block.Network.Bits >> hostBits);
    }

    private static IEnumerable<Match> ToPorts(Match match, PortRange range)
    {
        var protocol = match.Reg(Protocol, range.Protocol);
        if (range.IsAll)
            return [protocol];
        var ports = PolicyMatches.SplitIntoMasks(range.First, range.Last).Select(part => protocol.With(ServerPort.Field, part.Value, part.Mask));
        if (range.Protocol != PortRange.Udp)
            return ports;
        // The userspace datapath matches each fragment separately, and only the first has ports. The table Output holds the others for it.
        Match[] families = match.Find(OxmField.EthType) is null ? [protocol.Ip(), protocol.Ipv6()] : [protocol];
        return ports.Concat(families.Select(family => family.IpFrag(IpFragment.Later)));
    }
}
