using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>Applies <c>nat(…)</c> to a packet, where the result follows from the flow alone.</summary>
internal static class AddressTranslation
{
    /// <summary>The translated packet, or null if the result depends on an existing connection or on conntrack's choice.</summary>
    internal static Packet? Apply(NatAction nat, CtStates state, Packet packet)
    {
        var translated = (state & (CtStates.Snat | CtStates.Dnat)) != 0;
        if (nat == NatAction.Existing || (state & CtStates.New) == 0) return translated ? null : packet;
        if (nat.Min is null || nat.Max is not null || nat.PortMax != 0) return null;
        var isSnat = (nat.Flags & NatFlags.Src) != 0;
        var ipv6 = packet[OxmField.EthType] == 0x86dd;
        var (sourceField, targetField) = ipv6 ? (OxmField.Ipv6Src, OxmField.Ipv6Dst) : (OxmField.IpSrc, OxmField.IpDst);
        var address = isSnat ? sourceField : targetField;
        packet = packet.With(address, FieldText.ToNumber(nat.Min).ToNumber())
            .With(OxmField.CtState, packet[OxmField.CtState] | (uint)(isSnat ? CtStates.Snat : CtStates.Dnat));
        return nat.PortMin == 0 || PortFieldsOf(packet) is not { } ports ? packet
            : packet.With(isSnat ? ports.Source : ports.Target, nat.PortMin);
    }

    /// <summary>The port fields of the packet's protocol.</summary>
    internal static (OxmField Source, OxmField Target)? PortFieldsOf(Packet packet) => (uint)packet[OxmField.NwProto] switch
    {
        6 => (OxmField.TcpSrc, OxmField.TcpDst),
        17 => (OxmField.UdpSrc, OxmField.UdpDst),
        132 => (OxmField.SctpSrc, OxmField.SctpDst),
        _ => null,
    };
}
