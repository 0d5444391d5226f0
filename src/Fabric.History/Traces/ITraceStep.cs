using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Tracing;
using Fabric.Policy;

namespace Fabric.History;

/// <summary>A feature's part in <c>trace</c>.</summary>
public interface ITraceStep : IContribution
{
    /// <summary>Adds the feature's explanation to what became of a packet on one bridge.</summary>
    /// <param name="packet">The packet as it left the bridge; as it arrived, if it was dropped.</param>
    JourneyEnd Explain(JourneyEnd end, Packet packet, JudgedEnds ends);

    /// <summary>Adjusts a packet that arrives from another node: at the tunnel port, or on a direct path at the gateway port.</summary>
    /// <param name="sender">Null if its journal is not at hand.</param>
    Packet Arrive(Packet packet, PeerPath path, PastNode node, PastNode? sender) => packet;

    /// <summary>Adjusts the reply to the packet that left the last bridge as <paramref name="sent"/>.</summary>
    Packet Reply(JourneyEnd end, Packet sent, Packet reply) => reply;
}
