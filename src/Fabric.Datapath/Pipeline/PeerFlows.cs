using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The flows of one peer node. They forward packets to its pods, and accept its tunnel packets only with its VTEP, this network's VNI, and an inner
/// source in its pod CIDRs.
/// </summary>
public static class PeerFlows
{
    /// <summary>
    /// The flows, in table order. Deterministic: equal input gives equal flows in equal order. If the peer has no VTEP of a family that this node
    /// has, packets to and from it are dropped, and pods still can't send to its overlay port.
    /// </summary>
    public static ImmutableArray<Flow> For(NetworkParameters network, Peer peer)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(peer);
        // A peer that uses kernel VXLAN devices, as flannel does, has one per IP family. Each carries only that family's pod traffic.
        if (peer is { VtepMacs: { } macs, Vteps.Length: > 1 })
        {
            return [.. peer.Vteps.Zip(macs).SelectMany(device => For(network, peer with
            {
                Vteps = [device.First], VtepMacs = [device.Second], PodCidrs = [.. peer.PodCidrs.Where(block => block.IsV6 == device.First.IsV6)],
            })).OrderBy(flow => flow.Table)];
        }
        var cookie = new Cookie(FlowKind.Peer, peer.OwnerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        flows.AddRange(peer.PodCidrs.SelectMany(block => IngressFlows(network, peer, block, cookie)));
        OverlayGuard.AddTo(flows, cookie, network, peer.Vteps);
        flows.AddRange(peer.PodCidrs.SelectMany(block => EgressFlows(network, peer, block, cookie)));
        return flows.ToImmutable();
    }

    /// <summary>Accepts a peer's tunnel packets with an inner source in this CIDR.</summary>
    public static IEnumerable<Flow> IngressFlows(NetworkParameters network, Peer peer, Cidr block, Cookie cookie) =>
        InboundVtepPair(network, peer).Select(pair =>
            Flow(cookie, PipelineTable.Classifier, FlowPriority.Classifier.KnownSource,
                MatchOuter(Match.Any.From(network.TunnelPort).TunId(peer.Key ?? network.Vni.Value), pair.Vtep, pair.LocalVtep).From(block),
                [.. Classify(network, PacketSource.Tunnel, PipelineTable.Conntrack)]));

    /// <summary>Tunnels the packets for this CIDR to a peer.</summary>
    public static IEnumerable<Flow> EgressFlows(NetworkParameters network, Peer peer, Cidr block, Cookie cookie)
    {
        // Packets from a tunnel must not be relayed to another peer. In a routed network, the flow therefore matches only local pods' packets.
        // In any other network, a flow of higher priority (FlowPriority.Forward.FromTunnel) drops packets from a tunnel.
        var senders = network.IsRouted ? Match.Any.FromSource(PacketSource.Pod).InRoutedNetworks(network) : Match.Any.InNetwork(network);
        return VtepPairs(network, peer).Take(1).Select(pair => Flow(cookie, PipelineTable.Forward, FlowPriority.Forward.Peer, senders.To(block),
            [.. ToPeer(network, pair, peer.Key ?? network.Vni.Value, peer.VtepMacs?[0])]));
    }

    /// <summary>The peer's reachable VTEPs, each paired with the local VTEP of the same IP family.</summary>
    public static List<(IpAddress Vtep, IpAddress LocalVtep)> VtepPairs(NetworkParameters network, Peer peer) =>
        [.. from vtep in peer.Vteps from local in network.TunnelEndpoints ?? network.LocalVteps where local.IsV6 == vtep.IsV6 select (vtep, local)];

    /// <summary>
    /// The VTEP pair that the peer uses to send here: the first that <see cref="VtepPairs"/> returns on the peer. Empty without a common IP family.
    /// </summary>
    /// <remarks>
    /// If the Classifier table matches tunnel addresses of both families, Open vSwitch puts both into each datapath flow's mask. The kernel refuses these, and
    /// every packet from the tunnel takes the slow path.
    /// </remarks>
    public static IEnumerable<(IpAddress Vtep, IpAddress LocalVtep)> InboundVtepPair(NetworkParameters network, Peer peer) =>
        VtepPairs(network, peer).OrderBy(pair => network.LocalVteps.IndexOf(pair.LocalVtep)).Take(1);

    // Match the destination too. A remote pod could send a forged tunnel packet to another address of this node, and masquerading would give it the
    // peer's VTEP as source. The peer's OverlayGuard can't prevent that, because it does not know all addresses of all nodes.
    public static Match MatchOuter(Match match, IpAddress source, IpAddress destination) => source.IsV6
        ? match.TunIpv6Src(source.ToIPAddress()).TunIpv6Dst(destination.ToIPAddress())
        : match.TunSrc(source.ToIPAddress()).TunDst(destination.ToIPAddress());

    /// <summary>The actions that set the tunnel's destination and, if needed, its source.</summary>
    public static IEnumerable<FlowAction> SetEndpoints(NetworkParameters network, (IpAddress Vtep, IpAddress LocalVtep) pair) =>
    [
        .. network.SetsTunnelSource
            ? [FlowAction.SetField(pair.LocalVtep.IsV6 ? OxmField.TunIpv6Src : OxmField.TunSrc, pair.LocalVtep.ToIPAddress())]
            : Array.Empty<FlowAction>(),
        FlowAction.SetField(pair.Vtep.IsV6 ? OxmField.TunIpv6Dst : OxmField.TunDst, pair.Vtep.ToIPAddress()),
    ];

    // A routed packet carries the VNI of its source network. The peer routes it to the destination network.
    private static ActionList ToPeer(NetworkParameters network, (IpAddress Vtep, IpAddress LocalVtep) pair, uint key, MacAddress? mac) => ToTunnel(network,
        [network.IsRouted
            ? FlowAction.Move(RegisterLayout.Network, OxmField.TunId[0, 31]) : FlowAction.SetField(OxmField.TunId, key), .. SetEndpoints(network, pair)], mac);

    /// <summary>Sends a packet through the tunnel.</summary>
    /// <param name="tunnel">The actions that set the tunnel's key and endpoints.</param>
    /// <param name="mac">The frame's destination; null: the virtual MAC.</param>
    public static ActionList ToTunnel(NetworkParameters network, ActionList tunnel, MacAddress? mac = null) =>
    [
        FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits),
        FlowAction.SetField(OxmField.EthDst, (mac ?? network.VirtualMac).Bits),
        .. DecrementTtl(network),
        .. tunnel,
        FlowAction.Load(RegisterLayout.OutPort, network.TunnelPort.Value),
        Goto(AfterForward),
    ];
}

/// <summary>Another node in the network's tunnel mesh.</summary>
public sealed record Peer
{
    /// <summary>
    /// Its VTEP addresses: packets are sent to the first of a family that this node has too.
    /// </summary>
    public required ImmutableArray<IpAddress> Vteps { get; init; }

    /// <summary>Its pod CIDRs, which include the addresses of its gateway device.</summary>
    public required ImmutableArray<Cidr> PodCidrs { get; init; }

    /// <summary>The key that its tunnels carry; null: the network's VNI.</summary>
    public uint? Key { get; init; }

    /// <summary>The MAC of each VTEP, if the VTEPs accept only frames addressed to their own MAC.</summary>
    public ImmutableArray<MacAddress>? VtepMacs { get; init; }

    /// <summary>The owner id in the cookies of its flows.</summary>
    public ulong OwnerId { get; init; }
}
