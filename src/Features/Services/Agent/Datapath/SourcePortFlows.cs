using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>
/// Separates two connections of a pod, or of the node, that have the same source port and reach the same endpoint, one through a Service and one directly.
/// After DNAT their tuples are equal, so the later one gets another source port.
/// </summary>
/// <remarks>The clash shows in the network's zone, so other connections need no further lookup and no further entry.</remarks>
internal static class SourcePortFlows
{
    // Above Linux's ephemeral ports, so that the new port does not clash in turn.
    private const ushort FirstPort = 61_000, LastPort = ushort.MaxValue;

    public static IEnumerable<Flow> For(NetworkParameters network, Cookie cookie, bool v6) =>
    [
        .. Detect(Family(v6).OfSource(PacketSource.Pod).OfNetwork(network), cookie),
        Flow(cookie, PipelineTable.SourcePort, FlowPriority.SourcePort.Changed,
            Family(v6).Reg(RegisterLayout.PortChecked, 1).CtState(CtStates.Snat | CtStates.Trk),
            FlowAction.Load(RegisterLayout.Masqueraded, 1), FlowAction.Load(RegisterLayout.Translated, 1), ServiceGroups.Track),
        Flow(cookie, PipelineTable.SourcePort, FlowPriority.SourcePort.Unchanged, Family(v6),
            FlowAction.Load(RegisterLayout.PortChecked, 1), ServiceGroups.Track),
    ];

    public static IEnumerable<Flow> ForNode(NetworkParameters network, IpAddress identity, Cookie cookie)
    {
        var node = Family(identity.IsV6).OfSource(PacketSource.Gateway).Reg(RegisterLayout.FromNode, 1).OfNetwork(network);
        return [.. Detect(node, cookie), Change(node.From(identity), identity, cookie)];
    }

    /// <summary>Gives the connection of a client with this address another port.</summary>
    public static Flow Change(Match client, IpAddress address, Cookie cookie) => Flow(cookie, PipelineTable.SourcePort, FlowPriority.SourcePort.Change,
        client.Reg(RegisterLayout.PortChecked, 0),
        FlowAction.Load(RegisterLayout.PortChecked, 1),
        FlowAction.Ct(commit: true, zone: ConntrackLayout.MasqueradeZone, table: (byte)PipelineTable.SourcePort,
            nat: NatAction.Src(address.ToNet(), portMin: FirstPort, portMax: LastPort, flags: NatFlags.Random),
            exec: [FlowAction.Move(RegisterLayout.Translated, ConntrackLayout.ToService)]));

    private static IEnumerable<Flow> Detect(Match clients, Cookie cookie)
    {
        var client = clients.Reg(RegisterLayout.PortChecked, 0);
        var known = client.CtState(CtStates.Est | CtStates.Trk, CtStates.Rpl);
        Match[] clashes =
        [
            known.Reg(RegisterLayout.Translated, 1).Reg(ConntrackLayout.ToService, 0),
            known.Reg(RegisterLayout.Translated, 0).Reg(ConntrackLayout.ToService, 1),
            // The userspace datapath marks the SYN invalid, and reports nothing about the conflicting connection.
            client.NwProto(PortRange.Tcp).CtState(CtStates.Inv | CtStates.Trk).TcpFlags(TcpFlag.Syn, TcpFlag.Syn | TcpFlag.Ack),
        ];
        foreach (var clash in clashes)
            yield return Flow(cookie, PipelineTable.ConntrackState, FlowPriority.ConntrackState.PortClash, clash, Goto(PipelineTable.SourcePort));
        // Later packets of the remapped connection are outside the other connection's TCP window, or that connection has ended.
        yield return Flow(cookie, PipelineTable.ConntrackState, FlowPriority.ConntrackState.PortLookUp, client.UnknownMidStream(),
            FlowAction.Load(RegisterLayout.PortChecked, 1),
            FlowAction.Ct(zone: ConntrackLayout.MasqueradeZone, table: (byte)PipelineTable.SourcePort, nat: NatAction.Existing));
    }
}
