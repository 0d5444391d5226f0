using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Egress;

/// <summary>Explains egress IPs in <c>fabric trace</c>.</summary>
internal sealed class EgressTrace : ITraceStep
{
    public PacketOutcome Explain(PacketOutcome outcome, Packet packet, TracedEndpoints ends) => outcome switch
    {
        PacketOutcome.Dropped dropped when DropReasonOf(dropped.Node, dropped.Verdict, packet) is { } reason =>
            dropped with { Explanation = new(reason, "kubectl describe egressaddresses shows the reason") },
        PacketOutcome.ToHost host when DescribeSentToHost(host.Node, packet) is { } nextAction => host with { NextAction = nextAction },
        PacketOutcome.SentToPeer sent when DescribeSentToPeer(sent.Node, packet) is { } nextAction => sent with { NextAction = nextAction },
        _ => outcome,
    };

    public Packet AdjustReply(PacketOutcome outcome, Packet sent, Packet reply) => outcome switch
    {
        // The source MAC only told the host which EgressAddress applies. The host replies to the virtual router's MAC.
        PacketOutcome.ToHost host when DescribeSentToHost(host.Node, sent) is not null => reply.With(OxmField.EthDst, VirtualMac.Value.Bits),
        PacketOutcome.SentToPeer when HasEgressKey(sent) => reply.With(OxmField.TunId, EgressLayout.ReplyKey.Value),
        _ => reply,
    };

    /// <summary>Describes the egress IP of a packet that a node passes to its host; null: it has none.</summary>
    private static string? DescribeSentToHost(PastNode node, Packet packet)
    {
        var sender = (ulong)packet[OxmField.EthSrc];
        return (sender & ~(ulong)EgressNumber.Max) == EgressLayout.BaseMac.Bits ? DescribeEgressIp(node, (ushort)(sender & EgressNumber.Max), packet) : null;
    }

    /// <summary>Describes the egress IP of a packet that is tunneled to the node holding that IP. The tunnel key identifies the EgressAddress.</summary>
    private static string? DescribeSentToPeer(PastNode node, Packet packet) =>
        HasEgressKey(packet) ? DescribeEgressIp(node, (ushort)((uint)packet[OxmField.TunId] & EgressNumber.Max), packet) : null;

    /// <remarks>A packet on a direct path has no tunnel key.</remarks>
    private static bool HasEgressKey(Packet packet) => (uint)packet[OxmField.TunId] is >= Vni.Min and <= Vni.Max and var key && new Vni(key).IsReserved;

    /// <summary>Why an egress flow drops a pod's packet; null if no egress flow drops it.</summary>
    private static string? DropReasonOf(PastNode node, TraceVerdict.Dropped dropped, Packet packet)
    {
        if (dropped.Flow is not { } flow || !Cookie.TryRead(flow.Cookie, out var cookie) || cookie.Kind != EgressFeature.FlowKind)
            return null;
        if (flow.Table == (byte)PipelineTable.Forward)
            return "it is not known yet whether an EgressAddress selects the pod";
        if (flow.Match.Find(EgressLayout.Number.Field) is not { } number || PathOf(node, (ushort)number.Value) is not { } path)
            return null;
        var isV6 = IsV6(packet);
        return path.EgressIpOf(isV6) is not { } egressIp ? $"EgressAddress {path.Name} has no {(isV6 ? "IPv6" : "IPv4")} address"
            : egressIp.Node is null ? $"no node has {egressIp.Address} of EgressAddress {path.Name}"
            : $"{node.Name} can't reach node {egressIp.Node}, which has {egressIp.Address} of EgressAddress {path.Name}";
    }

    private static string? DescribeEgressIp(PastNode node, ushort number, Packet packet) =>
        PathOf(node, number) is { } path && path.EgressIpOf(IsV6(packet)) is { } egressIp
            ? $"leaves the cluster with the source address {egressIp.Address} of EgressAddress {path.Name}"
            : null;

    private static EgressPath? PathOf(PastNode node, ushort number) =>
        number is >= EgressNumber.Min and <= EgressNumber.Max ? node.State.Egress.Paths.GetValueOrDefault(new EgressNumber(number)) : null;

    private static bool IsV6(Packet packet) => (ushort)packet[OxmField.EthType] == 0x86dd;
}
