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
/// <remarks>The clash is detected in the network's conntrack zone, so other connections need no extra lookup or entry.</remarks>
internal static class SourcePortFlows
{
    // Above Linux's ephemeral ports, so that the new port does not clash in turn.
    private const ushort FirstPort = 61_000, LastPort = ushort.MaxValue;

    public static IEnumerable<Flow> For(NetworkParameters network, Cookie cookie, bool v6) =>
    [
        .. DetectClashes(Family(v6).FromSource(PacketSource.Pod).InNetwork(network), cookie),
        Flow(cookie, ServiceLayout.SourcePortTable, ServicePriority.SourcePort.Changed,
            Family(v6).Reg(ServiceLayout.PortChecked, 1).CtState(CtStates.Snat | CtStates.Trk),
            FlowAction.Load(ServiceLayout.Masqueraded, 1), FlowAction.Load(RegisterLayout.Translated, 1), ServiceGroups.Track),
        Flow(cookie, ServiceLayout.SourcePortTable, ServicePriority.SourcePort.Unchanged, Family(v6),
            FlowAction.Load(ServiceLayout.PortChecked, 1), ServiceGroups.Track),
    ];

    public static IEnumerable<Flow> ForNode(NetworkParameters network, IpAddress nodeAddress, Cookie cookie)
    {
        var node = Family(nodeAddress.IsV6).FromSource(PacketSource.Gateway).Reg(RegisterLayout.FromNode, 1).InNetwork(network);
        return [.. DetectClashes(node, cookie), RemapPort(node.From(nodeAddress), nodeAddress, cookie)];
    }

    /// <summary>
    /// The same for an external client, which may use one source port at two entry nodes. Conntrack changes a port only together with the address, so
    /// the packet gets <see cref="ServicePortal.RemapAddress"/> for that step, and then its own address again.
    /// </summary>
    public static IEnumerable<Flow> ForExternalClients(NetworkParameters network, Cookie cookie, bool v6)
    {
        var (family, remapAddress) = (Family(v6), ServicePortal.RemapAddress(v6));
        var (source, target, originalSource) =
            v6 ? (OxmField.Ipv6Src, OxmField.Ipv6Dst, OxmField.CtIpv6Src) : (OxmField.IpSrc, OxmField.IpDst, OxmField.CtNwSrc);
        var relayed = family.Reg(ServiceLayout.Relayed, 1).Reg(ServiceLayout.PortChecked, 0);
        var local = family.FromSource(PacketSource.Gateway).Reg(RegisterLayout.FromNode, 0).InNetwork(network).Reg(ServiceLayout.PortChecked, 0);
        var established = CtStates.Est | CtStates.Trk;
        return
        [
            Clash(cookie, relayed.CtState(established, CtStates.Rpl), ServiceLayout.RelaySourceTable),
            Clash(cookie, local.CtState(established, CtStates.Rpl).IsRelayedConnection(), ServiceLayout.SourcePortTable),
            .. DetectByTcpState(relayed, cookie), .. DetectByTcpState(local, cookie),
            RemapPort(relayed, remapAddress, cookie), RemapPort(local, remapAddress, cookie),
            Flow(cookie, ServiceLayout.SourcePortTable, ServicePriority.SourcePort.Restore,
                family.Reg(ServiceLayout.PortChecked, 1).CtState(CtStates.Snat | CtStates.Trk, CtStates.Inv).From(remapAddress),
                FlowAction.Move(originalSource, source), FlowAction.Load(ServiceLayout.Remapped, 1), ServiceGroups.Track),
            Flow(cookie, PipelineTable.Output, ServicePriority.Output.RemappedReply,
                family.CtState(CtStates.Rpl | CtStates.Trk).Reg(ServiceLayout.CtRemapped, 1),
                FlowAction.SetField(target, remapAddress.ToIPAddress()),
                FlowAction.Ct(zone: ServiceLayout.MasqueradeZone, table: (byte)PipelineTable.Output, nat: NatAction.Existing)),
        ];
    }

    /// <summary>Gives the connection of a client with this address another port.</summary>
    public static Flow RemapPort(Match client, IpAddress address, Cookie cookie) => Flow(
        cookie, ServiceLayout.SourcePortTable, ServicePriority.SourcePort.Change,
        client.Reg(ServiceLayout.PortChecked, 0),
        FlowAction.Load(ServiceLayout.PortChecked, 1),
        FlowAction.Ct(commit: true, zone: ServiceLayout.MasqueradeZone, table: (byte)ServiceLayout.SourcePortTable,
            nat: NatAction.Src(address.ToIPAddress(), portMin: FirstPort, portMax: LastPort, flags: NatFlags.Random),
            exec: [FlowAction.Move(RegisterLayout.Translated, ServiceLayout.CtToService)]));

    private static IEnumerable<Flow> DetectClashes(Match clients, Cookie cookie)
    {
        var client = clients.Reg(ServiceLayout.PortChecked, 0);
        var established = client.CtState(CtStates.Est | CtStates.Trk, CtStates.Rpl);
        return
        [
            Clash(cookie, established.Reg(RegisterLayout.Translated, 1).Reg(ServiceLayout.CtToService, 0), ServiceLayout.SourcePortTable),
            Clash(cookie, established.Reg(RegisterLayout.Translated, 0).Reg(ServiceLayout.CtToService, 1), ServiceLayout.SourcePortTable),
            .. DetectByTcpState(client, cookie),
        ];
    }

    private static IEnumerable<Flow> DetectByTcpState(Match client, Cookie cookie)
    {
        // The userspace datapath marks the SYN invalid, and reports nothing about the conflicting connection.
        yield return Clash(cookie, client.NwProto(PortRange.Tcp).CtState(CtStates.Inv | CtStates.Trk).TcpFlags(TcpFlag.Syn, TcpFlag.Syn | TcpFlag.Ack),
            ServiceLayout.SourcePortTable);

        // Later packets of the remapped connection are outside the other connection's TCP window, or that connection has ended.
        yield return Flow(cookie, PipelineTable.ConntrackState, ServicePriority.ConntrackState.PortLookUp, client.UnknownMidStream(),
            FlowAction.Load(ServiceLayout.PortChecked, 1),
            FlowAction.Ct(zone: ServiceLayout.MasqueradeZone, table: (byte)ServiceLayout.SourcePortTable, nat: NatAction.Existing));
    }

    private static Flow Clash(Cookie cookie, Match match, PipelineTable next) =>
        Flow(cookie, PipelineTable.ConntrackState, ServicePriority.ConntrackState.PortClash, match, Goto(next));
}
