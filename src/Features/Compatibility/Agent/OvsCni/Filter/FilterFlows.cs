using System.Net;
using System.Net.Sockets;
using Fabric.Datapath.Pipeline;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Compatibility.Agent.FilterLayout;
using static Fabric.Ovs.OpenFlow.FlowAction;

namespace Fabric.Compatibility.Agent;

/// <summary>The flows of a filter bridge. Pure and deterministic.</summary>
/// <remarks>
/// No flow matches an address or a VLAN of the pod: the port on which a packet arrives tells its side. Every packet is evaluated by how its connection
/// began (docs/decisions/0017), and a packet that matches no flow is dropped. docs/decisions/0055 describes the tables.
/// </remarks>
internal static class FilterFlows
{
    private const ushort Rarp = 0x8035;

    /// <summary>Ports with this bit are mostly those of clients.</summary>
    private const ushort ClientPorts = 0x8000;

    private static readonly FilterSide[] s_sides = [FilterSide.Pod, FilterSide.Network];

    private static readonly bool[] s_families = [false, true];

    /// <summary>Multicast listener discovery (RFC 2710, RFC 3810) and neighbor discovery without redirects (RFC 4861).</summary>
    private static readonly byte[] s_discoveryTypes = [130, 131, 132, 143, 133, 134, 135, 136];

    /// <param name="connections">The pod's connections that conntrack may not know.</param>
    public static IEnumerable<Flow> Of(PortFilter filter, ushort zone, IReadOnlyList<PodConnection> connections)
    {
        if (filter.IsMirrorOutput)
            return [New(Classify, 100, FilterSide.Network.Arriving(), FilterSide.Network.Pass())];
        return
        [
            .. s_sides.SelectMany(side => ClassifyFlows(filter, side, zone)),
            .. s_sides.SelectMany(DirectionFlows),
            .. s_sides.SelectMany(side => MidStreamFlows(filter, side)),
            .. connections.SelectMany(KnownConnectionFlows),
            .. s_sides.SelectMany(ConnectionFlows),
            .. s_sides.SelectMany(side => FilterRuleFlows.Of(filter, side.Direction)),
            .. s_sides.SelectMany(side => OutputFlows(side, zone)),
        ];
    }

    internal static Flow New(byte table, ushort priority, Match match, params ReadOnlySpan<FlowAction> actions) =>
        new() { Table = table, Priority = priority, Match = match, Actions = ActionList.Create(actions) };

    internal static Match Family(this Match match, bool v6) => v6 ? match.Ipv6() : match.Ip();

    private static IEnumerable<Flow> ClassifyFlows(PortFilter filter, FilterSide side, ushort zone)
    {
        foreach (var match in LinkProtocols(side))
            yield return New(Classify, 300, match, side.Pass());
        foreach (var v6 in s_families)
            yield return New(Classify, 200, side.Arriving().Family(v6), Ct(zone: zone, table: Direction));
        // Any other frame may hide an IP packet, as behind a second VLAN tag.
        if (!filter.IsIsolated(side.Direction))
            yield return New(Classify, 100, side.Arriving(), side.Pass());
    }

    /// <summary>What an interface needs to get an address and to find its neighbors. DHCP requests pass only to addresses that no router forwards.</summary>
    private static IEnumerable<Match> LinkProtocols(FilterSide side)
    {
        var any = side.Arriving();
        Match[] dhcp = side == FilterSide.Pod
            ? [any.Udp().NwDst(IPAddress.Broadcast).TpSrc(68).TpDst(67), any.Udp6().Ipv6Dst(IPAddress.Parse("ff02::1:2")).TpSrc(546).TpDst(547)]
            : [any.Udp().TpSrc(67).TpDst(68), any.Udp6().Ipv6Dst(IPAddress.Parse("fe80::"), 10).TpSrc(547).TpDst(546)];
        return [any.Arp(), any.EthType(Rarp), .. s_discoveryTypes.Select(type => any.Icmp6().IcmpV6Type(type)), .. dhcp];
    }

    /// <summary>
    /// Finds the side on which a packet's connection began. ct_mark has a bit for each side whose rules have admitted it, and both if the pod forwards it.
    /// A reply counts only from the other side; otherwise a pod could send both directions itself, and have its packets evaluated as ingress.
    /// </summary>
    private static IEnumerable<Flow> DirectionFlows(FilterSide side)
    {
        var (any, other) = (side.Arriving(), side.Other());
        yield return New(Direction, 200, any.CtState(CtStates.Trk, CtStates.Inv | CtStates.Rpl).CtMark(side.Port, side.Port),
            BeganOn(side), GotoTable(Connection));
        yield return New(Direction, 200, any.CtState(CtStates.Trk | CtStates.Rpl, CtStates.Inv).CtMark(other.Port, other.Port),
            BeganOn(other), GotoTable(Connection));
        yield return New(Direction, 100, any.CtState(CtStates.Trk, CtStates.Inv | CtStates.Rpl | CtStates.Rel), Begin(side));
    }

    /// <summary>
    /// A mid-stream TCP packet that conntrack does not know would make its sender the client. One that looks like a server's is therefore not
    /// committed. It is evaluated as a reply if its side may send anything; otherwise the connection waits for its client.
    /// </summary>
    private static IEnumerable<Flow> MidStreamFlows(PortFilter filter, FilterSide side)
    {
        ReadOnlyMemory<FlowAction> presumedReply = filter.IsIsolated(side.Direction) ? Array.Empty<FlowAction>() : [GotoTable(MidStreamReply)];
        foreach (var v6 in s_families)
        {
            if (filter.IsIsolated(side.Other().Direction))
                yield return New(Direction, 300, MidStream(side, v6).TpSrc(0, ClientPorts).TpDst(ClientPorts, ClientPorts), presumedReply.Span);
            var (source, destination) = v6 ? (OxmField.Ipv6Src, OxmField.Ipv6Dst) : (OxmField.IpSrc, OxmField.IpDst);
            yield return New(MidStreamReply, 100, side.Arriving().Family(v6).NwProto(PortRange.Tcp),
                Move(side == FilterSide.Pod ? destination : source, Peer(v6)), Load(Protocol, PortRange.Tcp), Move(OxmField.TcpSrc, ServerPort),
                GotoTable(RulesOf(side.Other().Direction)));
        }
    }

    /// <summary>For a connection whose client is known, nothing has to be presumed.</summary>
    private static IEnumerable<Flow> KnownConnectionFlows(PodConnection connection)
    {
        var client = connection.IsIngress ? FilterSide.Network : FilterSide.Pod;
        yield return New(Direction, 400, SentBy(client), Begin(client));
        yield return New(Direction, 400, SentBy(client.Other()), GotoTable(MidStreamReply));

        Match SentBy(FilterSide side)
        {
            var (from, to) = side == FilterSide.Pod ? (connection.Local, connection.Remote) : (connection.Remote, connection.Local);
            var v6 = from.AddressFamily == AddressFamily.InterNetworkV6;
            var ports = MidStream(side, v6).TpSrc((ushort)from.Port).TpDst((ushort)to.Port);
            return v6 ? ports.Ipv6Src(from.Address).Ipv6Dst(to.Address) : ports.NwSrc(from.Address).NwDst(to.Address);
        }
    }

    /// <summary>Loads what the rules match: the peer, the protocol and the server's port.</summary>
    private static IEnumerable<Flow> ConnectionFlows(FilterSide client)
    {
        var isEgress = client == FilterSide.Pod;
        foreach (var v6 in s_families)
        {
            var (source, destination) = v6 ? (OxmField.CtIpv6Src, OxmField.CtIpv6Dst) : (OxmField.CtNwSrc, OxmField.CtNwDst);
            var family = Match.Any.Family(v6).Reg(IsEgress, isEgress ? 1u : 0u);
            yield return LoadFlow(100, family.CtState(CtStates.Trk, CtStates.Inv), OxmField.CtTpDst);
            // Before Open vSwitch 3.2, the userspace datapath tracks SCTP without its ports.
            var sctp = family.NwProto(PortRange.Sctp);
            yield return LoadFlow(200, sctp.CtState(CtStates.Trk, CtStates.Inv | CtStates.Rpl), OxmField.SctpDst);
            yield return LoadFlow(200, sctp.CtState(CtStates.Trk | CtStates.Rpl, CtStates.Inv), OxmField.SctpSrc);

            Flow LoadFlow(ushort priority, Match match, OxmField port) => New(Connection, priority, match,
                Move(isEgress ? destination : source, Peer(v6)), Move(OxmField.CtNwProto, Protocol), Move(port, ServerPort),
                GotoTable(RulesOf(client.Direction)));
        }
    }

    private static IEnumerable<Flow> OutputFlows(FilterSide side, ushort zone)
    {
        var commit = Ct(commit: true, zone: zone, exec: [SetField(OxmField.CtMark, side.Port, side.Port)]);
        foreach (var v6 in s_families)
        {
            var arriving = side.Arriving().Family(v6);
            yield return New(FilterLayout.Output, 200, arriving.Reg(Begins, 1), commit, side.Pass());
            // Like the commit, this holds the userspace datapath's fragments until the rules have let all of them pass.
            yield return New(FilterLayout.Output, 150, arriving.IpFrag(IpFragment.Yes), Ct(zone: zone), side.Pass());
        }
        yield return New(FilterLayout.Output, 100, side.Arriving(), side.Pass());
    }

    private static Match MidStream(FilterSide side, bool v6) =>
        side.Arriving().Family(v6).NwProto(PortRange.Tcp).CtState(CtStates.New | CtStates.Trk).TcpFlags(0, TcpFlag.Syn);

    private static FlowAction BeganOn(FilterSide side) => Load(IsEgress, side == FilterSide.Pod ? 1u : 0u);

    private static FlowAction[] Begin(FilterSide side) => [BeganOn(side), Load(Begins, 1), GotoTable(Connection)];
}
