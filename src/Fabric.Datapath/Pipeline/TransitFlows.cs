using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The flows of transit pods, which forward traffic as part of a service chain. Normally, every address resolves to the router's MAC, and packets are
/// forwarded by destination IP. A transit pod is a next hop instead: its address resolves to its own MAC, and it receives all frames to that MAC.
/// </summary>
/// <remarks>
/// Only transit pods may use source addresses other than their own: only on the chain's networks, and only addresses from other parts of the chain.
/// </remarks>
public static class TransitFlows
{
    /// <summary>The network-wide flows, which resolve transit pods' addresses and admit frames to their MACs.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network)
    {
        ArgumentNullException.ThrowIfNull(network);
        var cookie = new Cookie(FlowKind.Bridge, network.OwnerId);
        return
        [
            .. network.TransitPods.SelectMany(t => new[]
            {
                ArpNdResponder.ReplyFlow(cookie, FlowPriority.ArpNdResponder.TransitResolution,
                    Match.Any.FromSource(PacketSource.Pod).InNetwork(network), t.Mac, new Cidr(t.Address, t.Address.Width)),
                Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.ToRouter, Family(v6: false).InNetwork(network).EthDst(t.Mac.ToEthAddr()),
                    Goto(PipelineTable.Conntrack)),
            }),
        ];
    }

    /// <summary>The additional flows of a local transit pod; none for any other pod.</summary>
    public static ImmutableArray<Flow> ForPod(NetworkParameters network, PodEndpoint pod)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(pod);
        if (network.TransitPods.FirstOrDefault(t => t.Mac == pod.Mac && pod.Addresses.Contains(t.Address)) is not { } transit)
            return [];
        var cookie = new Cookie(FlowKind.Pod, pod.OwnerId);
        var mac = pod.Mac.ToEthAddr();
        var fromPod = Match.Any.From(pod.Port).EthSrc(mac);
        return
        [
            // Drop other source addresses of this network: their owners send on it directly.
            .. network.ClusterCidrs.Where(c => !c.IsV6).Select(c => Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.SpoofGuard.TransitSourceOnNetwork,
                fromPod.From(c))),
            .. transit.Sources.Select(s => Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.SpoofGuard.TransitSource,
                MatchSource(fromPod, s), Goto(PipelineTable.ArpNdResponder))),
            Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.TransitNextHop, Family(v6: false).InNetwork(network).EthDst(mac),
                [FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits), .. PodFlows.OutputTo(pod)]),
        ];
    }

    /// <summary>The additional flows of a peer that runs transit pods.</summary>
    public static ImmutableArray<Flow> ForPeer(NetworkParameters network, Peer peer, NodeName node)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(peer);
        var cookie = new Cookie(FlowKind.Peer, peer.OwnerId);
        var pairs = PeerFlows.VtepPairs(network, peer);
        var transits = network.TransitPods.Where(t => t.Node == node).ToArray();
        if (pairs.Count == 0 || transits.Length == 0)
            return [];
        return
        [
            .. from pair in PeerFlows.InboundVtepPair(network, peer)
               from source in transits.SelectMany(t => t.Sources).Distinct().Order()
               select Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.TransitForwarded,
                   MatchSource(PeerFlows.MatchOuter(Match.Any.From(network.TunnelPort).TunId(network.Vni.Value), pair.Vtep, pair.LocalVtep), source),
                   [.. Classify(network, PacketSource.Tunnel, PipelineTable.Conntrack)]),
            .. transits.Select(t => Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.TransitNextHop,
                Family(v6: false).FromSource(PacketSource.Pod).InNetwork(network).EthDst(t.Mac.ToEthAddr()),
            [
                FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits),
                FlowAction.SetField(OxmField.TunId, network.Vni.Value),
                .. PeerFlows.SetEndpoints(network, pairs[0]),
                FlowAction.Load(RegisterLayout.OutPort, network.TunnelPort.Value),
                Goto(AfterForward),
            ])),
        ];
    }

    /// <summary>Matches IPv4 packets from a CIDR. A /0 gets no source match, because Open vSwitch omits a field with an empty mask.</summary>
    private static Match MatchSource(Match match, Cidr source) => source.PrefixLength == 0 ? match.Ip() : match.From(source);
}
