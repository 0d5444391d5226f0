using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>Simulates <c>ct(…)</c> with the states that the trace's caller has supplied.</summary>
internal sealed class ConnectionTracker(ImmutableArray<ConnectionState> states)
{
    private static readonly OxmField[] ConntrackFields =
    [
        OxmField.CtState, OxmField.CtZone, OxmField.CtMark, OxmField.CtLabel, OxmField.CtNwSrc, OxmField.CtNwDst, OxmField.CtIpv6Src,
        OxmField.CtIpv6Dst, OxmField.CtNwProto, OxmField.CtTpSrc, OxmField.CtTpDst,
    ];

    private int _nextIndex;

    /// <summary>The packet without connection state, as the actions after <c>ct(…)</c> get it.</summary>
    internal static Packet ClearState(Packet packet) => ConntrackFields.Aggregate(packet, (packet, field) => packet.With(field, 0));

    /// <summary>
    /// The packet as it enters the table of <c>ct(table=…)</c>; null if a translation or a write can't be simulated. Without a table, the result only
    /// indicates success.
    /// </summary>
    internal Packet? Track(CtAction ct, Packet packet)
    {
        if (ct.Table is null) return ct.Actions is [NatAction { Flags: not NatFlags.None }, ..] ? null : packet;
        var state = _nextIndex < states.Length ? states[_nextIndex] : ConnectionState.New;
        _nextIndex++;
        var zone = ct.ZoneField is { } field ? packet[field] : ct.Zone;
        var tracked = ClearState(packet)
            .With(OxmField.CtState, (uint)(state.State | CtStates.Trk)).With(OxmField.CtZone, zone)
            .With(OxmField.CtMark, state.Mark).With(OxmField.CtLabel, state.Label);
        tracked = WithOriginalTuple(tracked, state);
        foreach (var action in ct.Actions)
        {
            var next = action is NatAction nat ? AddressTranslation.Apply(nat, state.State, tracked) : FieldWriter.Apply(action, tracked);
            if (next is null) return null;
            tracked = next;
        }

        return tracked;
    }

    /// <summary>Sets the packet's original-tuple fields, assuming no NAT. An invalid packet has no connection, so it gets none.</summary>
    internal static Packet WithOriginalTuple(Packet packet, ConnectionState state)
    {
        var ipv6 = packet[OxmField.EthType] == 0x86dd;
        if ((state.State & CtStates.Inv) != 0 || (!ipv6 && packet[OxmField.EthType] != 0x0800)) return packet;
        var first = state.First ?? packet;
        var reply = state.First is null && (state.State & CtStates.Rpl) != 0;
        var (source, target) = ipv6 ? (OxmField.Ipv6Src, OxmField.Ipv6Dst) : (OxmField.IpSrc, OxmField.IpDst);
        var (sourcePort, targetPort) = PortsOf(first, reply);
        packet = packet.With(OxmField.CtNwProto, first[OxmField.NwProto]).With(OxmField.CtTpSrc, sourcePort).With(OxmField.CtTpDst, targetPort);
        // Open vSwitch can't store these two addresses for a neighbor discovery packet (flow_wildcards_init_for_packet in lib/flow.c).
        return ipv6 && packet[OxmField.NwProto] == 58 && packet[OxmField.Icmpv6Code] == 0 && (uint)packet[OxmField.Icmpv6Type] is 135 or 136
            ? packet
            : packet.With(ipv6 ? OxmField.CtIpv6Src : OxmField.CtNwSrc, first[reply ? target : source])
                .With(ipv6 ? OxmField.CtIpv6Dst : OxmField.CtNwDst, first[reply ? source : target]);
    }

    /// <summary>A packet's ports, or for a reply those of the request. ICMP uses type and code instead.</summary>
    private static (UInt128 Source, UInt128 Target) PortsOf(Packet packet, bool reply)
    {
        if (AddressTranslation.PortFieldsOf(packet) is { } ports)
            return reply ? (packet[ports.Target], packet[ports.Source]) : (packet[ports.Source], packet[ports.Target]);
        return (uint)packet[OxmField.NwProto] switch
        {
            1 => (reply ? RequestTypeOf((uint)packet[OxmField.IcmpType]) : packet[OxmField.IcmpType], packet[OxmField.IcmpCode]),
            58 => (reply ? RequestTypeOf((uint)packet[OxmField.Icmpv6Type]) : packet[OxmField.Icmpv6Type], packet[OxmField.Icmpv6Code]),
            _ => (0, 0),
        };
    }

    /// <summary>Maps an ICMP reply type to its request type: echo, timestamp, information, ICMPv6 echo.</summary>
    private static uint RequestTypeOf(uint replyType) => replyType switch
    {
        0 => 8,
        14 => 13,
        16 => 15,
        129 => 128,
        _ => replyType,
    };
}
