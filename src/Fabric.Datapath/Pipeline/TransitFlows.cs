using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The flows of pods that pass on packets of others, because a chain leads through them. Elsewhere the virtual router answers for every address, and a
/// packet goes where its IP destination is. These pods are next hops: they answer with their own MAC, and frames to it are theirs.
/// </summary>
/// <remarks>Only they may send with sources that are not theirs, on the chain's networks alone, and only with those that the chain has elsewhere.</remarks>
public static class TransitFlows
{
    // In Classifier, below the blocks of peers.
    private const ushort PassedOn = 90;

    // In SpoofGuard, below the pod's own address.
    private const ushort SourceOnNetwork = 195;
    private const ushort Source = 190;

    // In ArpNdResponder, above all other answers and below the pod's question about itself.
    private const ushort Resolution = 240;

    // In Forward, above all that goes by the destination's address.
    private const ushort NextHop = 320;

    /// <summary>The flows of the network itself: how such pods are found.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network)
    {
        ArgumentNullException.ThrowIfNull(network);
        var cookie = new Cookie(FlowKind.Bridge, network.CauseSet);
        return
        [
            .. network.Transits.SelectMany(t => new[]
            {
                ArpNdResponder.Answer(cookie, Resolution, Match.Any.OfSource(PacketSource.Pod).OfNetwork(network), t.Mac, new Cidr(t.Address, t.Address.Width)),
                Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.ToRouter, Family(v6: false).OfNetwork(network).EthDst(t.Mac.ToEthAddr()),
                    Goto(PipelineTable.Conntrack)),
            }),
        ];
    }

    /// <summary>The further flows of such a pod on its node; none for any other pod.</summary>
    public static ImmutableArray<Flow> ForPod(NetworkParameters network, PodEndpoint pod)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(pod);
        if (network.Transits.FirstOrDefault(t => t.Mac == pod.Mac && pod.Addresses.Contains(t.Address)) is not { } transit)
            return [];
        var cookie = new Cookie(FlowKind.Pod, pod.CauseSet);
        var mac = pod.Mac.ToEthAddr();
        var own = Match.Any.From(pod.Port).EthSrc(mac);
        return
        [
            // Whoever else is on the network speaks for itself there.
            .. network.ClusterCidrs.Where(c => !c.IsV6).Select(c => Flow(cookie, PipelineTable.SpoofGuard, SourceOnNetwork, own.From(c))),
            .. transit.Sources.Select(s => Flow(cookie, PipelineTable.SpoofGuard, Source, Sent(own, s), Goto(PipelineTable.ArpNdResponder))),
            Flow(cookie, PipelineTable.Forward, NextHop, Family(v6: false).OfNetwork(network).EthDst(mac),
                [FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits), .. PodFlows.Leave(pod)]),
        ];
    }

    /// <summary>The further flows of a peer that has such pods.</summary>
    public static ImmutableArray<Flow> ForPeer(NetworkParameters network, Peer peer, NodeName node)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(peer);
        var cookie = new Cookie(FlowKind.Peer, peer.CauseSet);
        var ways = PeerFlows.Ways(network, peer);
        var there = network.Transits.Where(t => t.Node == node).ToArray();
        if (ways.Count == 0 || there.Length == 0)
            return [];
        return
        [
            .. from way in PeerFlows.Inbound(network, peer)
               from source in there.SelectMany(t => t.Sources).Distinct().Order()
               select Flow(cookie, PipelineTable.Classifier, PassedOn,
                   Sent(PeerFlows.Outer(Match.Any.From(network.TunnelPort).TunId(network.Vni.Value), way.Vtep, way.Own), source),
                   [.. Enter(network, PacketSource.Tunnel, PipelineTable.Conntrack)]),
            .. there.Select(t => Flow(cookie, PipelineTable.Forward, NextHop,
                Family(v6: false).OfSource(PacketSource.Pod).OfNetwork(network).EthDst(t.Mac.ToEthAddr()),
            [
                FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits),
                FlowAction.SetField(OxmField.TunId, network.Vni.Value),
                .. PeerFlows.Ends(network, ways[0]),
                FlowAction.Load(RegisterLayout.OutPort, network.TunnelPort.Value),
                Goto(AfterForward),
            ])),
        ];
    }

    /// <summary>IPv4 packets from these addresses. A match on no bit of a field is none, and Open vSwitch leaves it out.</summary>
    private static Match Sent(Match match, Cidr source) => source.PrefixLength == 0 ? match.Ip() : match.From(source);
}
