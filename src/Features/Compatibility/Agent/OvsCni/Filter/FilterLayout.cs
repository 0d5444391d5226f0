using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.Compatibility.Agent;

/// <summary>The ports, tables and registers of a filter bridge. Only the conntrack zones are shared with other bridges.</summary>
internal static class FilterLayout
{
    public const int FirstZone = Entities.NodeNetworks.LastZone + 1, LastZone = ushort.MaxValue;

    public const byte Classify = 0, Direction = 1, MidStreamReply = 2, Connection = 3, IngressRules = 4, EgressRules = 5, Output = 6;

    public const byte IngressExceptions = 7, EgressExceptions = 8;

    /// <summary>The destination port of the packet's connection.</summary>
    public static Subfield ServerPort { get; } = new(OxmField.Registers[4], 0, 16);

    public static Subfield Protocol { get; } = new(OxmField.Registers[4], 16, 8);

    /// <summary>Set if the packet's connection was begun on the pod's side.</summary>
    public static Subfield IsEgress { get; } = new(OxmField.Registers[4], 24, 1);

    /// <summary>Set if the packet begins a connection, which conntrack is to keep if the rules allow it.</summary>
    public static Subfield Begins { get; } = new(OxmField.Registers[4], 25, 1);

    /// <summary>A bit for each IP block that excepts the peer.</summary>
    public static Subfield ExceptionBits { get; } = new(OxmField.Registers[5], 0, 31);

    /// <summary>Set once the peer has been looked up among the exceptions.</summary>
    public static Subfield HasExceptionBits { get; } = new(OxmField.Registers[5], 31, 1);

    /// <summary>The first bits of the address at the connection's other end, which is stored in xxreg0.</summary>
    public static Subfield Peer(bool v6, int? prefixLength = null)
    {
        var width = v6 ? 128 : 32;
        var bits = prefixLength ?? width;
        return new Subfield(OxmField.XXRegisters[0], width - bits, bits);
    }

    public static byte RulesOf(PolicyDirection direction) => direction == PolicyDirection.Ingress ? IngressRules : EgressRules;
}

/// <summary>One of the two ports of a filter bridge.</summary>
/// <param name="Port">Its number, which is also its bit in ct_mark.</param>
/// <param name="Direction">The direction of the connections that begin on this side.</param>
internal sealed record FilterSide(uint Port, PolicyDirection Direction)
{
    public static FilterSide Pod { get; } = new(1, PolicyDirection.Egress);

    public static FilterSide Network { get; } = new(2, PolicyDirection.Ingress);

    public FilterSide Other() => this == Pod ? Network : Pod;

    /// <summary>Matches the packets that arrive on this side.</summary>
    public Match Arriving() => Match.Any.InPort(new OfPort(Port));

    /// <summary>Sends a packet from this side to the other.</summary>
    public FlowAction Pass() => FlowAction.Output(new OfPort(Other().Port));
}
