using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// The flows of the router that joins all routed networks. A pod's node sends a packet to the destination's node under the VNI of the sender's network,
/// and the destination's node routes it.
/// </summary>
/// <remarks>
/// So the existing flows of a peer also classify its routed packets, and the number of flows grows with pods and peers, not with pairs of networks.
/// The network register is set to the destination's network before delivery, because the pod's ingress policies match on it.
/// </remarks>
public static class RouterFlows
{
    private const byte EchoRequest = 8;
    private const byte EchoReply = 0;
    private const byte EchoRequestV6 = 128;
    private const byte EchoReplyV6 = 129;

    /// <summary>The flows that answer pings to the router's addresses; none if the network is not routed.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network)
    {
        ArgumentNullException.ThrowIfNull(network);
        var cookie = new Cookie(FlowKind.Bridge, network.OwnerId);
        var router = network.VirtualMac.ToEthAddr();
        return
        [
            .. network.RouterAddresses.Select(address => Flow(cookie, PipelineTable.ArpNdResponder, FlowPriority.ArpNdResponder.Echo,
                MatchEchoRequest(Match.Any.InNetwork(network).EthDst(router), address.IsV6).To(address),
                FlowAction.Move(OxmField.EthSrc, OxmField.EthDst),
                FlowAction.SetField(OxmField.EthSrc, router),
                address.IsV6 ? FlowAction.Move(OxmField.Ipv6Src, OxmField.Ipv6Dst) : FlowAction.Move(OxmField.IpSrc, OxmField.IpDst),
                FlowAction.SetField(address.IsV6 ? OxmField.Ipv6Src : OxmField.IpSrc, address.ToIPAddress()),
                address.IsV6 ? FlowAction.SetField(OxmField.Icmpv6Type, EchoReplyV6) : FlowAction.SetField(OxmField.IcmpType, EchoReply),
                FlowAction.ToInPort)),
        ];
    }

    /// <summary>The flows that deliver packets from other routed networks to a pod; none if its network is not routed.</summary>
    internal static IEnumerable<Flow> ForPod(NetworkParameters network, PodEndpoint pod) => network.IsRouted
        ? pod.Addresses.Select(address => Flow(new Cookie(FlowKind.Pod, pod.OwnerId), PipelineTable.Forward, FlowPriority.Forward.Routed,
            Match.Any.InRoutedNetworks(network).To(address),
            [
                .. PodFlows.SetMacs(network, pod), FlowAction.DecTtl, FlowAction.Load(RegisterLayout.Network, network.Vni.Value),
                .. PodFlows.OutputTo(pod),
            ]))
        : [];

    private static Match MatchEchoRequest(Match match, bool v6) => v6
        ? match.Icmp6().IcmpV6Type(EchoRequestV6).IcmpV6Code(0)
        : match.Icmp().IcmpType(EchoRequest).IcmpCode(0);
}
