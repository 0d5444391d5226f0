using Fabric.Entities;
using Fabric.History;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Routing;

/// <summary>The hop of a trace on which hosts and underlay route a packet from one bridge to another.</summary>
internal sealed class DirectHops : ITraceStep
{
    public PacketOutcome Explain(PacketOutcome outcome, Packet packet, TracedEndpoints ends)
    {
        if (outcome is not PacketOutcome.ToHost { Node: var node } || (ulong)packet[OxmField.EthSrc] != RoutingMacs.Direct.Bits)
            return outcome;
        var target = Headers.TargetOf(packet);
        return node.State.PeerOf(target) is { } peer
            ? new PacketOutcome.SentToPeer(node, peer.Peer, peer.Vteps[0]) { Path = PeerPath.Direct }
            : outcome;
    }

    public Packet AdjustArrival(Packet packet, PeerPath path, PastNode node, PastNode? sender) =>
        path.IsTunneled ? packet : packet.With(OxmField.EthSrc, RoutingMacs.Direct.Bits).With(OxmField.EthDst, VirtualMac.Value.Bits);
}
