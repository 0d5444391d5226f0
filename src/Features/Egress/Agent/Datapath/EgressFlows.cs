using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Egress.Agent;

/// <summary>
/// The flows that give pods an egress IP on any node: packets go through the tunnel from the pod's node to the node that holds the IP, whose host translates
/// them.
/// </summary>
/// <remarks>
/// The host of the pod's node is not involved, and the egress node's bridge evaluates no policies, because both directions pass through the pod's node. A node
/// has these flows only while the cluster has an egress object (an EgressAddress). The tunnel key carries the object's cluster-wide number.
/// </remarks>
public static class EgressFlows
{
    /// <summary>The flows that all egress objects share. Deterministic: equal input gives equal flows in equal order.</summary>
    /// <param name="exempt">Destinations that pods reach through their own host, without an egress IP: Services, nodes, and non-masqueraded CIDRs.</param>
    public static ImmutableArray<Flow> SharedFlows(NetworkParameters network, IEnumerable<Cidr> exempt, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(exempt);
        if (network.Gateway is not { } gateway)
            return [];
        var cookie = new Cookie(EgressFeature.FlowKind, ownerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        // A peer may send replies with any source address, so packets that are not replies are dropped.
        Add(PipelineTable.ConntrackState, EgressPriority.ConntrackState.NotReply,
            FromTunnel(Match.Any).Reg(EgressLayout.Number, 0).CtState(CtStates.Trk, CtStates.Rpl));
        foreach (var block in network.ClusterCidrs)
            Add(PipelineTable.Forward, EgressPriority.Forward.PeerToCluster, FromTunnel(Match.Any.InNetwork(network)).To(block));
        Add(PipelineTable.Forward, EgressPriority.Forward.FromPeer, FromTunnel(Match.Any.InNetwork(network)), Goto(EgressLayout.AddressTable));
        foreach (var block in exempt.Distinct().Where(i => gateway.PodCidrs.Any(podCidr => podCidr.IsV6 == i.IsV6)))
        {
            Add(PipelineTable.Forward, EgressPriority.Forward.Exempt, Match.Any.FromSource(PacketSource.Pod).InNetwork(network).To(block),
                [.. ToGateway(network, gateway, AfterForward)]);
        }
        Add(EgressLayout.RedirectTable, FlowPriority.Default, Match.Any);
        Add(EgressLayout.AddressTable, FlowPriority.Default, Match.Any);
        foreach (var v6 in gateway.PodCidrs.Select(block => block.IsV6).Distinct().Order())
        {
            flows.Add(EgressRedirects.ForwardingFlow(network, cookie, v6));
            var fromPeer = FromTunnel(Family(v6));
            Commit(fromPeer.CtState(CtStates.New | CtStates.Trk));
            // Also mark an existing conntrack entry: it may be left from an earlier connection with these addresses and ports that took another path.
            Commit(fromPeer.CtState(CtStates.Est | CtStates.Trk, CtStates.Rpl).Reg(EgressLayout.CtViaEgress, 0));
        }
        Add(PipelineTable.Output, EgressPriority.Output.Reply, Match.Any.CtState(CtStates.Rpl | CtStates.Trk).Reg(EgressLayout.CtViaEgress, 1),
            FlowAction.SetField(OxmField.TunId, EgressLayout.ReplyKey.Value), FlowAction.Output(RegisterLayout.OutPort));
        return flows.ToImmutable();

        void Commit(Match match) => Add(PipelineTable.Commit, EgressPriority.Commit.FromPeer, match,
            FlowAction.Ct(commit: true, zoneField: RegisterLayout.Zone,
                exec: [FlowAction.Load(EgressLayout.CtReplyPath, 1u << EgressLayout.CtViaEgress.Offset)]),
            Goto(PipelineTable.Output));

        void Add(PipelineTable table, ushort priority, Match match, params ReadOnlySpan<FlowAction> actions) =>
            flows.Add(Flow(cookie, table, priority, match, actions));
    }

    /// <summary>Accepts from a peer the egress traffic of its own pods, and external replies to this node's pods.</summary>
    public static IEnumerable<Flow> ForPeer(NetworkParameters network, Peer peer)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(peer);
        var cookie = new Cookie(FlowKind.Peer, peer.OwnerId);
        foreach (var from in TunnelMatches(network, peer))
        {
            yield return EgressRedirects.ForPeer(network, peer, from);
            yield return Flow(cookie, PipelineTable.Classifier, EgressPriority.Classifier.Reply, from.TunId(EgressLayout.ReplyKey.Value), [.. Accept(network)]);
        }
        foreach (var flow in peer.PodCidrs.SelectMany(block => FromPods(network, peer, block)))
            yield return flow;
    }

    /// <summary>Accepts from a peer the egress traffic of the pods in one CIDR.</summary>
    internal static IEnumerable<Flow> FromPods(NetworkParameters network, Peer peer, Cidr block) => TunnelMatches(network, peer).Select(from =>
        Flow(new Cookie(FlowKind.Peer, peer.OwnerId), PipelineTable.Classifier, FlowPriority.Classifier.KnownSource,
            from.TunId(EgressLayout.ReplyKey.Value, ~(ulong)EgressNumber.Max).From(block), [.. Accept(network)]));

    /// <summary>The flows that make a local pod's traffic leave the cluster only through its egress object.</summary>
    /// <param name="number">Null: it is not known yet whether an object selects the pod, so its egress traffic is dropped.</param>
    public static IEnumerable<Flow> ForPod(NetworkParameters network, PodEndpoint pod, EgressNumber? number, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(pod);
        ActionList actions = number is { } egress
            ? [FlowAction.Load(EgressLayout.Number, egress.Value), FlowAction.Resubmit((byte)EgressLayout.RedirectTable),
                Goto(EgressLayout.AddressTable)]
            : ActionList.Drop;
        return pod.Addresses.Select(address => Flow(new Cookie(EgressFeature.FlowKind, ownerId), PipelineTable.Forward, EgressPriority.Forward.FromPod,
            Match.Any.FromSource(PacketSource.Pod).InNetwork(network).From(address), [.. actions]));
    }

    /// <summary>The flow for an egress IP that this node holds. It sends packets to the host, which identifies the object by the source MAC.</summary>
    public static Flow ForLocalIp(NetworkParameters network, EgressNumber number, bool v6, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        var gateway = network.Gateway!;
        return EgressIpFlow(MatchEgress(number, v6), ownerId,
            FlowAction.SetField(OxmField.EthSrc, EgressLayout.MacOf(number).Bits), FlowAction.SetField(OxmField.EthDst, gateway.Mac.Bits),
            FlowAction.Load(RegisterLayout.OutPort, gateway.Port.Value), Goto(AfterForward));
    }

    /// <summary>The flow for an egress IP that a peer holds. Only local pods' packets match: a peer that sends its own here has stale state.</summary>
    /// <param name="peer">Null: no node holds the address, or that node is unreachable. The pods' egress traffic is dropped.</param>
    public static Flow ForRemoteIp(NetworkParameters network, EgressNumber number, bool v6, Peer? peer, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        return peer is not null && PeerFlows.VtepPairs(network, peer) is [var vteps, ..]
            ? EgressIpFlow(MatchEgress(number, v6).FromSource(PacketSource.Pod), ownerId,
                [.. PeerFlows.ToTunnel(network, [FlowAction.SetField(OxmField.TunId, number.TunnelKey.Value), .. PeerFlows.SetEndpoints(network, vteps)])])
            : EgressIpFlow(MatchEgress(number, v6), ownerId);
    }

    private static IEnumerable<Match> TunnelMatches(NetworkParameters network, Peer peer) =>
        PeerFlows.InboundVtepPair(network, peer).Select(pair => PeerFlows.MatchOuter(Match.Any.From(network.TunnelPort), pair.Vtep, pair.LocalVtep));

    private static ActionList Accept(NetworkParameters network) =>
    [
        FlowAction.Load(EgressLayout.IsFromTunnel, 1), FlowAction.Move(OxmField.TunId[0, 11], EgressLayout.Number),
        .. Classify(network, PacketSource.Tunnel, PipelineTable.Conntrack),
    ];

    private static Match MatchEgress(EgressNumber number, bool v6) => Family(v6).Reg(EgressLayout.Number, number.Value);

    private static Flow EgressIpFlow(Match match, ulong ownerId, params ReadOnlySpan<FlowAction> actions) =>
        Flow(new Cookie(EgressFeature.FlowKind, ownerId), EgressLayout.AddressTable, EgressPriority.EgressAddress.EgressIp, match, actions);

    private static Match FromTunnel(Match match) => match.Reg(EgressLayout.IsFromTunnel, 1);
}
