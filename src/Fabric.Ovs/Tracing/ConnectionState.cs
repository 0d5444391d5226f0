using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>The simulated conntrack result for a packet at <c>ct(table=…)</c>.</summary>
/// <param name="State">The packet's state; <see cref="CtStates.Trk"/> is always added.</param>
/// <param name="Mark">The mark of the committed connection.</param>
/// <param name="Label">Its label.</param>
public sealed record ConnectionState(CtStates State, uint Mark = 0, UInt128 Label = default)
{
    /// <summary>
    /// The connection's first packet, which defines the original tuple. If null, the traced packet's tuple is used, reversed for a reply. That default
    /// does not fit an ICMP error.
    /// </summary>
    public Packet? First { get; init; }

    /// <summary>The first packet of a connection.</summary>
    public static ConnectionState New { get; } = new(CtStates.New);

    /// <summary>A later packet of a connection, in the direction of the first one.</summary>
    public static ConnectionState Established { get; } = new(CtStates.Est);

    /// <summary>A packet in the other direction.</summary>
    public static ConnectionState Reply { get; } = new(CtStates.Est | CtStates.Rpl);
}
