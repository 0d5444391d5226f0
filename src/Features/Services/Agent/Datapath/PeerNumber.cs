using Fabric.Datapath.Pipeline;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>Identifies a peer in registers and conntrack labels, by the owner id of its flows. That depends only on its name.</summary>
internal static class PeerNumber
{
    public static FlowAction[] Load(Peer peer) =>
        [FlowAction.Load(ServiceLayout.PeerLow, (uint)peer.OwnerId), FlowAction.Load(ServiceLayout.PeerHigh, peer.OwnerId >> 32)];

    /// <summary>The actions of a commit that store the registers in the connection's label.</summary>
    public static FlowAction[] Store()
    {
        var label = ServiceLayout.CtEntryNode;
        return
        [
            FlowAction.Move(ServiceLayout.PeerLow, label.Field[label.Offset, label.Offset + 31]),
            FlowAction.Move(ServiceLayout.PeerHigh, label.Field[label.Offset + 32, label.Offset + 47]),
        ];
    }

    public static Match IsFor(this Match match, Peer peer) =>
        match.Reg(ServiceLayout.PeerLow, (uint)peer.OwnerId).Reg(ServiceLayout.PeerHigh, peer.OwnerId >> 32);
}
