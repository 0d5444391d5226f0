using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>
/// The flows by which an external client keeps its address at a pod of another node (docs/decisions/0054). The entry node tunnels its packets with
/// <see cref="VirtualMac.RelayMarker"/> as their source MAC. The pod's node stores the entry node with the connection, and sends the replies there.
/// </summary>
public static class RelayFlows
{
    /// <summary>The flows that all peers share.</summary>
    public static IEnumerable<Flow> For(NetworkParameters network, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        var (cookie, families) = (new Cookie(ServicesFeature.FlowKind, ownerId), network.Gateway!.PodCidrs.Select(block => block.IsV6).Distinct().Order());
        return
        [
            .. AtEntryNode(network, cookie), .. AtPodsNode(network, cookie),
            .. families.SelectMany(v6 => Commits(cookie, v6).Concat(SourcePortFlows.ForExternalClients(network, cookie, v6))),
        ];
    }

    /// <summary>Accepts the packets that a peer relays, and returns their replies to it.</summary>
    public static IEnumerable<Flow> ForPeer(NetworkParameters network, Peer peer)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(peer);
        var cookie = new Cookie(FlowKind.Peer, peer.OwnerId);
        var relayed = Match.Any.From(network.TunnelPort).TunId(network.Vni.Value).EthSrc(VirtualMac.RelayMarker.ToEthAddr());
        foreach (var (vtep, localVtep) in PeerFlows.InboundVtepPair(network, peer))
        {
            yield return Flow(cookie, PipelineTable.Classifier, ServicePriority.Classifier.Relayed, PeerFlows.MatchOuter(relayed, vtep, localVtep),
                [FlowAction.Load(ServiceLayout.Relayed, 1), .. PeerNumber.Load(peer), .. Classify(network, PacketSource.Tunnel, PipelineTable.Conntrack)]);
        }

        var enteredThere = Match.Any.Reg(ServiceLayout.CtEntryNode, peer.OwnerId);
        yield return Flow(cookie, ServiceLayout.RelaySourceTable, ServicePriority.RelaySource.SamePeer, enteredThere.IsRelayedConnection().IsFor(peer),
            Goto(AfterConntrackState));
        foreach (var pair in PeerFlows.VtepPairs(network, peer).Take(1))
        {
            // Without dec_ttl, one flow serves both IP families.
            yield return Flow(cookie, ServiceLayout.RelayReplyTable, ServicePriority.RelayReply.Peer, enteredThere,
            [
                FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits), FlowAction.SetField(OxmField.TunId, network.Vni.Value),
                .. PeerFlows.SetEndpoints(network, pair), FlowAction.Load(RegisterLayout.OutPort, network.TunnelPort.Value), Goto(AfterForward),
            ]);
        }
    }

    /// <summary>Matches the packets of a connection whose replies go to a peer.</summary>
    internal static Match IsRelayedConnection(this Match match) => match.Reg(ServiceLayout.CtRelayed, 1).Reg(ConntrackLayout.FromGateway, 0);

    private static IEnumerable<Flow> AtEntryNode(NetworkParameters network, Cookie cookie)
    {
        var output = FlowAction.Output(RegisterLayout.OutPort);
        // A first packet is untracked here, because its commit has cleared the state.
        var toPeer = Match.Any.FromSource(PacketSource.Gateway).Reg(RegisterLayout.OutPort, network.TunnelPort.Value).CtState(0, CtStates.Rpl);
        foreach (var block in PodNetworkOf(network))
            yield return Flow(cookie, PipelineTable.Output, ServicePriority.Output.FromCluster, toPeer.From(block), output);
        yield return Flow(cookie, PipelineTable.Output, ServicePriority.Output.Relay, toPeer,
            FlowAction.SetField(OxmField.EthSrc, VirtualMac.RelayMarker.Bits), output);
    }

    private static IEnumerable<Flow> AtPodsNode(NetworkParameters network, Cookie cookie)
    {
        // A relayed packet may have any source, so it must not pass for a pod's, reach the host, or answer a pod's own connection.
        var relayed = Match.Any.Reg(ServiceLayout.Relayed, 1);
        var fromPods = PodNetworkOf(network).Select(block => relayed.From(block));
        foreach (var match in fromPods.Concat(network.Gateway!.Addresses.Select(address => relayed.To(address))))
            yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.NotExternal, match);
        yield return Flow(cookie, PipelineTable.ConntrackState, ServicePriority.ConntrackState.RelayedReply, relayed.CtState(CtStates.Rpl | CtStates.Trk));

        yield return Flow(cookie, ServiceLayout.RelaySourceTable, FlowPriority.Default, Match.Any, Goto(ServiceLayout.SourcePortTable));
        yield return Flow(cookie, PipelineTable.Forward, ServicePriority.Forward.RelayedReply,
            Match.Any.InNetwork(network).CtState(CtStates.Rpl | CtStates.Trk).Reg(ServiceLayout.CtRelayed, 1), Goto(ServiceLayout.RelayReplyTable));
        yield return Flow(cookie, ServiceLayout.RelayReplyTable, FlowPriority.Default, Match.Any);
    }

    /// <remarks>A remapped connection is committed with each packet, because its new port may have served another entry node before.</remarks>
    private static IEnumerable<Flow> Commits(Cookie cookie, bool v6)
    {
        var (relayed, remapped) = (1u << ServiceLayout.CtRelayed.Offset, 1u << ServiceLayout.CtRemapped.Offset);
        var request = Family(v6).CtState(CtStates.Trk, CtStates.Rpl);
        yield return Commit(Family(v6).CtState(CtStates.New | CtStates.Trk).Reg(ServiceLayout.Relayed, 1).Reg(ServiceLayout.Remapped, 0), relayed);
        yield return Commit(request.Reg(ServiceLayout.Relayed, 1).Reg(ServiceLayout.Remapped, 1), relayed | remapped);
        yield return Commit(request.Reg(ServiceLayout.Relayed, 0).Reg(ServiceLayout.Remapped, 1), 1u << ConntrackLayout.FromGateway.Offset | remapped);

        Flow Commit(Match match, uint mark) => Flow(cookie, PipelineTable.Commit, ServicePriority.Commit.External, match,
            FlowAction.Ct(commit: true, zoneField: RegisterLayout.Zone, exec:
            [
                FlowAction.Load(ServiceLayout.CtReplyPath, mark), FlowAction.Move(RegisterLayout.Translated, ServiceLayout.CtToService),
                FlowAction.Move(RegisterLayout.IngressRule, ConntrackLayout.IngressRule), .. PeerNumber.Store(),
            ]),
            Goto(PipelineTable.Output));
    }

    private static IEnumerable<Cidr> PodNetworkOf(NetworkParameters network) => CidrSets.RemoveNested(network.ClusterCidrs.Concat(network.Gateway!.PodCidrs));
}
