using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// Answers ARP and NDP for every address of the network with one virtual MAC. So nothing is flooded, and a pod's only neighbor is the virtual router.
/// Per-port flows drop a sender's requests for its own addresses.
/// </summary>
/// <remarks>
/// The kernel datapath can't write the flags and the option type that distinguish an advertisement from a solicitation. So the bridge responds to a
/// solicitation with another solicitation. The requester replies with an advertisement, which the bridge rewrites and returns as if it came from the
/// target (docs/decisions/0029).
/// </remarks>
internal static class ArpNdResponder
{
    /// <summary>ff02::1:ff00:0/104, the solicited-node multicast addresses (RFC 4291, 2.7.1).</summary>
    private static readonly UInt128 s_solicitedNode = new(0xff02_0000_0000_0000, 0x0000_0001_ff00_0000);

    internal static void AddTo(ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network)
    {
        const PipelineTable table = PipelineTable.ArpNdResponder;
        var router = network.VirtualMac.ToEthAddr();

        // An answer to duplicate address detection would be a false conflict (RFC 5227, 2.1.1; RFC 4862, 5.4.3).
        flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.DuplicateDetection,
            Match.Any.Arp().ArpSpa(IpAddress.V4(0).ToIPAddress())));
        flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.DuplicateDetection,
            Match.Any.Icmp6().IcmpV6Type(NdType.Solicitation).Ipv6Src(IpAddress.V6(0).ToIPAddress())));
        AddReplyFlows(flows, cookie, network);

        flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.DropOtherSolicitations,
            Match.Any.Icmp6().IcmpV6Type(NdType.Solicitation)));
        flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.ToRouter,
            Family(v6: false).EthDst(router), Goto(PipelineTable.Conntrack)));
        flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.ToRouter,
            Family(v6: true).EthDst(router), Goto(PipelineTable.Conntrack)));
        flows.Add(Flow(cookie, table, FlowPriority.Default, Match.Any));

        // These advertisements only return to their sender, so they need no check of the source.
        var toRouter = Match.Any.EthDst(router).Icmp6().IcmpV6Type(NdType.Advertisement).IcmpV6Code(0);
        flows.Add(Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.SpoofGuard.AdvertisementToRouter, toRouter, Goto(PipelineTable.NdAdvertisement)));
        flows.Add(Flow(cookie, table, FlowPriority.ArpNdResponder.Reply, toRouter.FromSource(PacketSource.Gateway), Goto(PipelineTable.NdAdvertisement)));
        flows.Add(Flow(cookie, PipelineTable.NdAdvertisement, FlowPriority.NdAdvertisement.Reply,
            Match.Any.Icmp6().IcmpV6Type(NdType.Advertisement).IcmpV6Code(0), [.. ReturnAdvertisement(router)]));
        flows.Add(Flow(cookie, PipelineTable.NdAdvertisement, FlowPriority.Default, Match.Any));
    }

    /// <summary>Adds the answers for one network's addresses. All other flows here are the same for every network.</summary>
    internal static void AddReplyFlows(ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network)
    {
        foreach (var block in network.ClusterCidrs)
            flows.Add(ReplyFlow(cookie, FlowPriority.ArpNdResponder.Reply, Match.Any.InNetwork(network), network, block));
    }

    /// <summary>The flow that answers requests for a block's addresses from senders that match <paramref name="requester"/>.</summary>
    internal static Flow ReplyFlow(Cookie cookie, ushort priority, Match requester, NetworkParameters network, Cidr block) =>
        ReplyFlow(cookie, priority, requester, network.VirtualMac, block);

    internal static Flow ReplyFlow(Cookie cookie, ushort priority, Match requester, MacAddress mac, Cidr block)
    {
        var router = mac.ToEthAddr();
        var request = requester.ArpNdRequestFor(block);
        return block.IsV6
            ? Flow(cookie, PipelineTable.ArpNdResponder, priority, request.IcmpV6Code(0), [.. SolicitRequester(router)])
            : Flow(cookie, PipelineTable.ArpNdResponder, priority, request.ArpOp(1), [.. Reply(router)]);
    }

    /// <summary>Turns an ARP request into its reply (RFC 826, "Packet Reception").</summary>
    private static ActionList Reply(EthAddr router) =>
    [
        FlowAction.Move(OxmField.EthSrc, OxmField.EthDst),
        FlowAction.SetField(OxmField.EthSrc, router),
        FlowAction.SetField(OxmField.ArpOp, 2),
        FlowAction.Move(OxmField.ArpSha, OxmField.ArpTha),
        FlowAction.SetField(OxmField.ArpSha, router),
        FlowAction.Move(OxmField.ArpTpa, RegisterLayout.Scratch),
        FlowAction.Move(OxmField.ArpSpa, OxmField.ArpTpa),
        FlowAction.Move(RegisterLayout.Scratch, OxmField.ArpSpa),
        FlowAction.ToInPort,
    ];

    /// <summary>
    /// Rewrites a solicitation so that its target solicits the requester. The requester learns the router's MAC from it and sends its queued packets
    /// (RFC 4861, 7.2.3). The destination is multicast, because only then must the reply carry a link-layer address (7.2.4).
    /// </summary>
    private static ActionList SolicitRequester(EthAddr router) =>
    [
        FlowAction.Move(OxmField.EthSrc, OxmField.EthDst),
        FlowAction.SetField(OxmField.EthSrc, router),
        FlowAction.Move(OxmField.Ipv6Src, OxmField.Ipv6Dst),
        FlowAction.Move(OxmField.NdTarget, OxmField.Ipv6Src),
        FlowAction.Move(OxmField.Ipv6Dst, OxmField.NdTarget),
        FlowAction.SetField(OxmField.Ipv6Dst, s_solicitedNode, UInt128.MaxValue << 24),
        FlowAction.SetField(OxmField.NdSll, router),
        FlowAction.ToInPort,
    ];

    /// <summary>
    /// Rewrites the requester's advertisement as the target's. It keeps the Solicited flag, without which the requester's neighbor entry would never
    /// become reachable (RFC 4861, 7.2.5).
    /// </summary>
    private static ActionList ReturnAdvertisement(EthAddr router) =>
    [
        FlowAction.Move(OxmField.EthSrc, OxmField.EthDst),
        FlowAction.SetField(OxmField.EthSrc, router),
        FlowAction.Move(OxmField.Ipv6Dst, OxmField.Ipv6Src),
        FlowAction.Move(OxmField.NdTarget, OxmField.Ipv6Dst),
        FlowAction.Move(OxmField.Ipv6Src, OxmField.NdTarget),
        FlowAction.SetField(OxmField.NdTll, router),
        FlowAction.ToInPort,
    ];
}

/// <summary>The ICMPv6 types of neighbour discovery (RFC 4861, section 4).</summary>
internal static class NdType
{
    internal const byte RouterSolicitation = 133;
    internal const byte RouterAdvertisement = 134;
    internal const byte Solicitation = 135;
    internal const byte Advertisement = 136;
    internal const byte Redirect = 137;

    internal static ReadOnlySpan<byte> All =>
        [RouterSolicitation, RouterAdvertisement, Solicitation, Advertisement, Redirect];
}
