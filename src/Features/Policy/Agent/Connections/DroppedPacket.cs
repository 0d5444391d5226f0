using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>A copy of a packet that a policy dropped, described in the original direction of its connection.</summary>
/// <param name="Vni">The VNI of the network in which it was dropped.</param>
/// <param name="SourcePort">0 for a protocol without ports.</param>
/// <param name="Frontend">The number of the Service frontend that translated it; 0 if none did.</param>
/// <param name="Bytes">Without the Ethernet header.</param>
public readonly record struct DroppedPacket(
    PolicyDirection Direction, uint Vni, ushort Zone, ConnectionTuple Connection, ushort SourcePort, uint Frontend, int Bytes)
{
    private const int EthernetHeaderBytes = 14;

    /// <summary>The rate limit shared by all packets that are copied to the agent for flow records.</summary>
    public static Meter CopyMeter => PolicyFlows.RecordMeter;

    /// <returns>Null if the packet comes from a table without policy flows.</returns>
    public static DroppedPacket? Of(PacketIn packet)
    {
        PolicyDirection? direction = (PipelineTable)packet.Table switch
        {
            PipelineTable.EgressAdmin or PipelineTable.EgressPolicy or PipelineTable.EgressDefault => PolicyDirection.Egress,
            PipelineTable.IngressAdmin or PipelineTable.IngressPolicy or PipelineTable.IngressDefault => PolicyDirection.Ingress,
            _ => null,
        };
        if (direction is null)
            return null;
        var (connection, sourcePort) = ConnectionOf(packet);
        return new DroppedPacket(direction.Value, Register(RegisterLayout.Network), (ushort)Register(RegisterLayout.Zone), connection, sourcePort,
            Register(RegisterLayout.SelectGroup) & RegisterLayout.FrontendMask, Math.Max(0, packet.Length - EthernetHeaderBytes));

        uint Register(Subfield register) => (uint)(packet.Metadata.Find(register.Field)?.Value ?? 0);
    }

    /// <summary>The connection that conntrack has found for any copied packet.</summary>
    public static (ConnectionTuple Connection, ushort SourcePort) ConnectionOf(PacketIn packet)
    {
        var (source, destination) = packet.Metadata.Find(OxmField.CtIpv6Dst) is null
            ? (IpAddress.V4((uint)Value(OxmField.CtNwSrc)), IpAddress.V4((uint)Value(OxmField.CtNwDst)))
            : (IpAddress.V6(Value(OxmField.CtIpv6Src)), IpAddress.V6(Value(OxmField.CtIpv6Dst)));
        var protocol = (byte)Value(OxmField.CtNwProto);
        var connection = new ConnectionTuple(source, destination, protocol, Port(OxmField.CtTpDst));
        // A later fragment has no type, and no request has type 0.
        var hasType = connection.IsIcmp && Value(OxmField.CtTpSrc) != 0;
        return (hasType ? connection.WithPortOrType((ushort)Value(OxmField.CtTpSrc)) : connection, Port(OxmField.CtTpSrc));

        UInt128 Value(OxmField field) => packet.Metadata.Find(field)?.Value ?? 0;

        // For ICMP, conntrack stores the type and code in the port fields.
        ushort Port(OxmField field) => protocol is PortRange.Tcp or PortRange.Udp or PortRange.Sctp ? (ushort)Value(field) : (ushort)0;
    }
}
