using Fabric.Entities;
using Fabric.History;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Routing;

/// <summary>Continues a packet trace from one node's bridge to another's when the underlay routes the packet without a tunnel.</summary>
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
