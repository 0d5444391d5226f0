using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Pipeline;

/// <summary>Matches and actions that the core and features share.</summary>
public static class PipelineSteps
{
    /// <summary>The table that follows Forward.</summary>
    public const PipelineTable AfterForward = PipelineTable.IngressAdmin;

    /// <summary>The table that follows ConntrackState for valid packets.</summary>
    public const PipelineTable AfterConntrackState = PipelineTable.EgressAdmin;

    public static Flow Flow(
        Cookie cookie, PipelineTable table, ushort priority, Match match, params ReadOnlySpan<FlowAction> actions) =>
        new()
        {
            Cookie = cookie.Value,
            Table = (byte)table,
            Priority = priority,
            Match = match,
            Actions = ActionList.Create(actions),
        };

    public static FlowAction Goto(PipelineTable table) => FlowAction.GotoTable((byte)table);

    /// <summary>The Classifier actions for a packet from a known source: load the source class, VNI and conntrack zone.</summary>
    public static ActionList Classify(
        NetworkParameters network, PacketSource source, PipelineTable next, bool fromNode = false) =>
    [
        FlowAction.Load(RegisterLayout.SourceAndNode, RegisterLayout.Encode(source, fromNode)),
        FlowAction.Load(RegisterLayout.Network, network.Vni.Value),
        FlowAction.Load(RegisterLayout.Zone, network.ConntrackZone),
        Goto(next),
    ];

    /// <summary>
    /// Decrements the TTL on the default network, where traffic between pods is routed. A virtual network is a single link, on which some protocols
    /// require an unchanged TTL (RFC 5082).
    /// </summary>
    public static ActionList DecrementTtl(NetworkParameters network) => network.Gateway is null ? [] : [FlowAction.DecTtl];

    /// <summary>Sends a packet to the host. The host's routing decrements the TTL, so the pipeline does not.</summary>
    public static ActionList ToGateway(NetworkParameters network, GatewayEndpoint gateway, PipelineTable next) =>
    [
        FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits),
        FlowAction.SetField(OxmField.EthDst, gateway.Mac.Bits),
        FlowAction.Load(RegisterLayout.OutPort, gateway.Port.Value),
        Goto(next),
    ];

    public static Match InNetwork(this Match match, NetworkParameters network) =>
        match.Reg(RegisterLayout.Network, network.Vni.Value);

    /// <summary>Matches packets of all routed networks, by the conntrack zone that they share.</summary>
    public static Match InRoutedNetworks(this Match match, NetworkParameters network) => match.Reg(RegisterLayout.Zone, network.ConntrackZone);

    public static Match FromSource(this Match match, PacketSource source) =>
        match.Reg(RegisterLayout.Source, (uint)source);

    public static Match From(this Match match, Fabric.Messages.OfPort port) =>
        match.InPort(new Fabric.Ovs.OpenFlow.OfPort(port.Value));

    public static Match From(this Match match, Cidr block) => block.IsV6
        ? match.Ipv6().Ipv6Src(block.Network.ToIPAddress(), block.PrefixLength)
        : match.Ip().NwSrc(block.Network.ToIPAddress(), block.PrefixLength);

    public static Match From(this Match match, IpAddress address) => match.From(HostCidr(address));

    public static Match To(this Match match, Cidr block) => block.IsV6
        ? match.Ipv6().Ipv6Dst(block.Network.ToIPAddress(), block.PrefixLength)
        : match.Ip().NwDst(block.Network.ToIPAddress(), block.PrefixLength);

    public static Match To(this Match match, IpAddress address) => match.To(HostCidr(address));

    /// <summary>A request for the MAC of an address: an ARP request or a neighbour solicitation.</summary>
    public static Match ArpNdRequestFor(this Match match, Cidr block) => block.IsV6
        ? match.Icmp6().IcmpV6Type(NdType.Solicitation).NdTarget(block.Network.ToIPAddress(), block.PrefixLength)
        : match.Arp().ArpTpa(block.Network.ToIPAddress(), block.PrefixLength);

    public static Match ArpNdRequestFor(this Match match, IpAddress address) => match.ArpNdRequestFor(HostCidr(address));

    public static Match Family(bool v6) => v6 ? Match.Any.Ipv6() : Match.Any.Ip();

    public static EthAddr ToEthAddr(this MacAddress mac) => new(mac.Bits);

    private static Cidr HostCidr(IpAddress address) => new(address, address.Width);
}
