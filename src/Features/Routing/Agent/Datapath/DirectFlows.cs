using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Routing.Agent;

/// <summary>The flows for packets between nodes that travel without encapsulation.</summary>
/// <remarks>
/// They cross the gateway port with the source MAC <see cref="RoutingMacs.Direct"/>, and the host only routes them. They are classified as tunnel traffic, so
/// policies, Services and conntrack can't tell the two paths apart, and a connection can change its path at any packet.
/// </remarks>
public static class DirectFlows
{
    private const byte EchoReply = 0, EchoReplyV6 = 129;
    private const uint PrefixConjunction = 1;

    /// <summary>The flows that all peers share.</summary>
    public static IEnumerable<Flow> Shared(NetworkParameters network, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        var (gateway, cookie) = (network.Gateway!, new Cookie(RoutingFeature.FlowKind, ownerId));
        yield return Flow(cookie, PipelineTable.Classifier, RoutingPriority.Classifier.UnknownDirect, FromUnderlay(gateway));
        // A probe (a ping that tests the direct path) must test both directions, so replies through the tunnel are dropped.
        foreach (var gatewayIp in gateway.PodCidrs.Select(GatewayEndpoint.GatewayOf))
        {
            var tunneled = Match.Any.From(network.TunnelPort).InNetwork(network).To(gatewayIp);
            yield return Flow(cookie, PipelineTable.Forward, RoutingPriority.Forward.TunneledProbe,
                gatewayIp.IsV6 ? tunneled.Icmp6().IcmpV6Type(EchoReplyV6) : tunneled.Icmp().IcmpType(EchoReply));
        }
        // The host's own packets to peers enter and leave by the gateway port, which OpenFlow allows only with IN_PORT.
        yield return Flow(cookie, PipelineTable.Output, RoutingPriority.Output.DirectFromHost,
            Match.Any.From(gateway.Port).Reg(RegisterLayout.OutPort, gateway.Port.Value).Reg(RoutingLayout.Direct, 1), FlowAction.ToInPort);
    }

    /// <summary>Accepts direct packets from one of a peer's pod CIDRs.</summary>
    public static Flow FromPeer(NetworkParameters network, Cidr peerCidr, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        return Flow(new Cookie(RoutingFeature.FlowKind, ownerId), PipelineTable.Classifier, RoutingPriority.Classifier.Direct,
            FromUnderlay(network.Gateway!).From(peerCidr),
            [FlowAction.Load(RoutingLayout.Direct, 1), .. Classify(network, PacketSource.Tunnel, PipelineTable.Conntrack)]);
    }

    /// <summary>Sends packets to a peer's pod CIDR directly. Forwarded replies from external hosts have other sources, and stay in the tunnel.</summary>
    public static Flow ToPeer(NetworkParameters network, Cidr localCidr, Cidr peerCidr, ulong ownerId) =>
        Send(network, Match.Any.From(localCidr).To(peerCidr), ownerId);

    /// <summary>Sends only probes and their replies directly. No other packet goes from one gateway address to another.</summary>
    public static Flow ProbesTo(NetworkParameters network, Cidr localCidr, Cidr peerCidr, ulong ownerId) =>
        Send(network, Match.Any.From(GatewayEndpoint.GatewayOf(localCidr)).To(GatewayEndpoint.GatewayOf(peerCidr)), ownerId);

    /// <summary>Sends packets from any local pod to the destinations of <see cref="ToNeighbor"/>. A conjunction avoids a flow for each pair.</summary>
    /// <param name="routed">The ranges of IP pools. Their blocks (routed prefixes) are routed to nodes in addition to the pod CIDRs.</param>
    public static IEnumerable<Flow> FromRoutedCidrs(NetworkParameters network, IEnumerable<Cidr> routed, ulong ownerId) =>
    [
        .. network.Gateway!.PodCidrs.Concat(routed).Select(source => Clause(1, Match.Any.InNetwork(network).From(source), ownerId)),
        Send(network, Match.Any.ConjId(PrefixConjunction), ownerId) with { Priority = RoutingPriority.Forward.DirectPrefix },
    ];

    /// <param name="destination">A pod CIDR or a routed prefix of a peer in this node's subnet.</param>
    public static Flow ToNeighbor(Cidr destination, ulong ownerId) => Clause(2, Match.Any.To(destination), ownerId);

    private static Flow Clause(int clause, Match match, ulong ownerId) => Flow(new Cookie(RoutingFeature.FlowKind, ownerId), PipelineTable.Forward,
        RoutingPriority.Forward.DirectPrefix, match, FlowAction.Conjunction(PrefixConjunction, clause, clauses: 2));

    private static Flow Send(NetworkParameters network, Match match, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        return Flow(new Cookie(RoutingFeature.FlowKind, ownerId), PipelineTable.Forward, RoutingPriority.Forward.DirectPeer, match.InNetwork(network),
            FlowAction.SetField(OxmField.EthSrc, RoutingMacs.Direct.Bits), FlowAction.SetField(OxmField.EthDst, network.Gateway!.Mac.Bits),
            FlowAction.Load(RoutingLayout.Direct, 1), FlowAction.Load(RegisterLayout.OutPort, network.Gateway.Port.Value), Goto(AfterForward));
    }

    private static Match FromUnderlay(GatewayEndpoint gateway) => Match.Any.From(gateway.Port).EthSrc(RoutingMacs.Direct.ToEthAddr());
}
