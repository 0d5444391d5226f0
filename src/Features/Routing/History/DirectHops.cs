using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>The hop of a trace on which hosts and underlay route a packet from one bridge to another.</summary>
internal static class DirectHops
{
    /// <returns>Null if the packet at the gateway port is for the host itself.</returns>
    public static JourneyEnd.LeftFor? Departure(Packet packet, PastNode node)
    {
        if ((ulong)packet[OxmField.EthSrc] != RoutingMacs.Direct.Bits)
            return null;
        var target = Headers.TargetOf(packet);
        return node.State.Tunnels.Values.FirstOrDefault(t => t.PodCidrs.Any(cidr => cidr.Contains(target))) is { } peer
            ? new JourneyEnd.LeftFor(node, peer.Peer, peer.Vteps[0]) { IsDirect = true }
            : null;
    }

    /// <summary>The packet as a node's host hands it to the bridge.</summary>
    public static Packet Arrival(Packet packet, PastNode node) => packet
        .With(OxmField.InPort, node.Bridge!.GatewayOfPort.Value).With(OxmField.EthSrc, RoutingMacs.Direct.Bits).With(OxmField.EthDst, VirtualMac.Value.Bits);
}
