using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.History;

/// <summary>Builds the packet headers for a trace, as a host's network stack would.</summary>
public static class Headers
{
    private const ushort EphemeralPort = 49152;
    private const byte Icmpv6 = 58;

    // RFC 9293, 3.1.
    private const ushort Syn = 0x02, Ack = 0x10;

    public static ConnectionTuple ConnectionOf(PacketQuery query, IpAddress source, IpAddress target) => new(
        source, target, query.Protocol == PacketProtocol.Icmp && source.IsV6 ? Icmpv6 : (byte)query.Protocol, query.Port ?? 0);

    /// <summary>A packet as it enters the bridge.</summary>
    public static Packet Of(PacketQuery query, PacketLocation from, IpAddress source, IpAddress target)
    {
        var v6 = source.IsV6;
        var packet = Packet.Empty
            .With(OxmField.InPort, from.Port)
            .With(OxmField.EthSrc, from.Mac.Bits).With(OxmField.EthDst, NextHopOf(from, target).Bits)
            .With(OxmField.EthType, v6 ? 0x86ddu : 0x0800u)
            .With(v6 ? OxmField.Ipv6Src : OxmField.IpSrc, source.Bits).With(v6 ? OxmField.Ipv6Dst : OxmField.IpDst, target.Bits)
            .With(OxmField.NwTtl, 64);
        packet = query.Protocol switch
        {
            PacketProtocol.Icmp when v6 => packet.With(OxmField.NwProto, Icmpv6).With(OxmField.Icmpv6Type, 128),
            PacketProtocol.Icmp => packet.With(OxmField.NwProto, 1).With(OxmField.IcmpType, 8),
            _ => packet.With(OxmField.NwProto, (byte)query.Protocol),
        };
        if (query.Protocol == PacketProtocol.Tcp)
            packet = packet.With(OxmField.TcpFlags, query.IsEstablished ? Ack : Syn);
        return PortsOf(packet) is var (sourcePort, targetPort)
            ? packet.With(sourcePort, EphemeralPort).With(targetPort, query.Port ?? 0)
            : packet;
    }

    private static MacAddress NextHopOf(PacketLocation from, IpAddress target) =>
        from.Attachment is { } sender ? NextHops.MacOf(from.Node, from.Node.State.Ports[sender], target) : VirtualMac.Value;

    /// <summary>The packet after a pod in a service chain has forwarded it.</summary>
    public static Packet Forwarded(Packet received, PastNode node, PortState egressPort) => WithoutTunnel(received)
        .With(OxmField.InPort, egressPort.OfPort!.Value.Value).With(OxmField.NwTtl, received[OxmField.NwTtl] - 1)
        .With(OxmField.EthSrc, egressPort.Request!.Mac.Bits).With(OxmField.EthDst, NextHops.MacOf(node, egressPort, TargetOf(received)).Bits);

    public static IpAddress TargetOf(Packet packet) =>
        packet[OxmField.EthType] == 0x86dd ? IpAddress.V6(packet[OxmField.Ipv6Dst]) : IpAddress.V4((uint)packet[OxmField.IpDst]);

    /// <summary>The reply to a packet, entering the bridge at the port through which the packet left.</summary>
    public static Packet Reply(Packet received, uint port)
    {
        var reply = Swap(Swap(Swap(received, OxmField.EthSrc, OxmField.EthDst), OxmField.IpSrc, OxmField.IpDst), OxmField.Ipv6Src, OxmField.Ipv6Dst);
        if (PortsOf(received) is var (source, target))
            reply = Swap(reply, source, target);
        if (reply[OxmField.NwProto] == (byte)PacketProtocol.Tcp)
            reply = reply.With(OxmField.TcpFlags, reply[OxmField.TcpFlags] | Ack);
        if (reply[OxmField.IcmpType] == 8)
            reply = reply.With(OxmField.IcmpType, 0);
        if (reply[OxmField.Icmpv6Type] == 128)
            reply = reply.With(OxmField.Icmpv6Type, 129);
        return WithoutTunnel(reply).With(OxmField.InPort, port).With(OxmField.NwTtl, 64);
    }

    /// <summary>The same packet, arriving by a tunnel.</summary>
    public static Packet FromTunnel(Packet packet, uint port, Vni vni, IpAddress from, IpAddress to) => WithoutTunnel(packet)
        .With(OxmField.InPort, port).With(OxmField.TunId, vni.Value)
        .With(from.IsV6 ? OxmField.TunIpv6Src : OxmField.TunSrc, from.Bits)
        .With(to.IsV6 ? OxmField.TunIpv6Dst : OxmField.TunDst, to.Bits);

    /// <summary>The VTEP to which the tunnel port sends the packet; null if there is none.</summary>
    public static IpAddress? VtepOf(Packet packet)
    {
        if (packet[OxmField.TunDst] != 0)
            return IpAddress.V4((uint)packet[OxmField.TunDst]);
        if (packet[OxmField.TunIpv6Dst] != 0)
            return IpAddress.V6(packet[OxmField.TunIpv6Dst]);
        return null;
    }

    private static Packet WithoutTunnel(Packet packet) =>
        new[] { OxmField.TunId, OxmField.TunSrc, OxmField.TunDst, OxmField.TunIpv6Src, OxmField.TunIpv6Dst }
            .Aggregate(packet, (p, field) => p.With(field, 0));

    private static Packet Swap(Packet packet, OxmField first, OxmField second) => packet.With(first, packet[second]).With(second, packet[first]);

    private static (OxmField Source, OxmField Target)? PortsOf(Packet packet) => (byte)packet[OxmField.NwProto] switch
    {
        (byte)PacketProtocol.Tcp => (OxmField.TcpSrc, OxmField.TcpDst),
        (byte)PacketProtocol.Udp => (OxmField.UdpSrc, OxmField.UdpDst),
        (byte)PacketProtocol.Sctp => (OxmField.SctpSrc, OxmField.SctpDst),
        _ => null,
    };
}
