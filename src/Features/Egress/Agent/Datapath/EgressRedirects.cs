using System.Buffers.Binary;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Egress.Agent;

/// <summary>Lets pods follow a moved egress IP while their node's agent is frozen or down, and so can't change the flows.</summary>
/// <remarks>
/// The node that holds the IP sends a redirect through the tunnel, and the bridge learns a flow from it that takes precedence until it expires. A redirect is
/// not IP, so no pod can send one.
/// </remarks>
public static class EgressRedirects
{
    /// <summary>How often a redirect must be repeated. Two in a row may be lost.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private const ushort LifetimeSeconds = 10;

    /// <summary>IEEE 802's first EtherType for local use.</summary>
    private const ushort EtherType = 0x88b5;

    private const int FrameBytes = 60;

    /// <summary>Tells a peer that this node holds an EgressAddress's IP of one family; null if it has no tunnel to the peer.</summary>
    /// <remarks>The source MAC ends with the EgressAddress's numeric ID, and the destination MAC with the family's EtherType.</remarks>
    public static PacketOut? CreatePacket(NetworkParameters network, Peer peer, EgressNumber number, bool v6)
    {
        ArgumentNullException.ThrowIfNull(network);
        if (PeerFlows.VtepPairs(network, peer) is not [var vteps, ..])
            return null;
        var frame = new byte[FrameBytes];
        BinaryPrimitives.WriteUInt64BigEndian(frame, (VirtualMac.Value.Bits & ~0xffffUL | (v6 ? 0x86ddUL : 0x0800UL)) << 16);
        BinaryPrimitives.WriteUInt64BigEndian(frame.AsSpan(6), EgressLayout.MacOf(number).Bits << 16 | EtherType);
        return new PacketOut(frame,
        [
            FlowAction.SetField(OxmField.TunId, EgressLayout.ReplyKey.Value), .. PeerFlows.SetEndpoints(network, vteps),
            FlowAction.Output(new Fabric.Ovs.OpenFlow.OfPort(network.TunnelPort.Value)),
        ]);
    }

    /// <summary>Learns from a peer's redirects.</summary>
    /// <param name="from">The peer's packets in the tunnel.</param>
    internal static Flow ForPeer(NetworkParameters network, Peer peer, Match from)
    {
        var learn = new LearnAction((byte)EgressLayout.RedirectTable,
        [
            LearnedPart.Match(OxmField.EthType, OxmField.EthDst[0, 15]), LearnedPart.Match(EgressLayout.Number, OxmField.EthSrc[0, 11]),
            LearnedPart.Load(EgressLayout.Redirected, 1),
            .. PeerFlows.SetEndpoints(network, PeerFlows.VtepPairs(network, peer)[0]).Cast<SetFieldAction>()
            .Select(end => LearnedPart.Load(end.Field, end.Value)),
        ])
        {
            Priority = EgressPriority.EgressRedirect.Learned, Cookie = new Cookie(EgressFeature.FlowKind, peer.OwnerId).Value, HardTimeout = LifetimeSeconds,
        };
        return Flow(new Cookie(FlowKind.Peer, peer.OwnerId), PipelineTable.Classifier, EgressPriority.Classifier.Redirect,
            from.TunId(EgressLayout.ReplyKey.Value).EthType(EtherType), learn);
    }

    /// <summary>Sends a packet to the tunnel endpoint that a learned flow has set.</summary>
    internal static Flow ForwardingFlow(NetworkParameters network, Cookie cookie, bool v6) => Flow(
        cookie, EgressLayout.AddressTable, EgressPriority.EgressAddress.Redirected, Family(v6).Reg(EgressLayout.Redirected, 1),
        [
            .. PeerFlows.ToTunnel(network,
                [FlowAction.SetField(OxmField.TunId, EgressLayout.ReplyKey.Value), FlowAction.Move(EgressLayout.Number, OxmField.TunId[0, 11])]),
        ]);

    internal static bool IsLearned(Flow flow) => flow is { Table: (byte)EgressLayout.RedirectTable, HardTimeout: > 0 } && Cookie.TryRead(flow.Cookie, out _);
}
