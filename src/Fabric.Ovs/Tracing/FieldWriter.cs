using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tracing;

/// <summary>The actions that only write fields of a packet.</summary>
internal static class FieldWriter
{
    /// <summary>The packet after the action; null if the action does something else, or its outcome is not known.</summary>
    internal static Packet? Apply(FlowAction action, Packet packet) => action switch
    {
        SetFieldAction set => packet.With(set.Field, packet[set.Field] & ~set.Mask | set.Value),
        MoveAction move => packet.With(move.Target, packet[move.Source]),
        // A TTL of 1 or 0 is left as it is: the packet goes no further.
        DecTtlAction => packet[OxmField.NwTtl] <= 1 ? packet : packet.With(OxmField.NwTtl, packet[OxmField.NwTtl] - 1),
        // A Packet holds only one VLAN tag, so the result of a second one can't be expressed.
        PushVlanAction => packet[OxmField.VlanVid] == 0 ? packet.With(OxmField.VlanVid, 0x1000) : null,
        PopVlanAction => packet.With(OxmField.VlanTci, 0),
        CtClearAction => ConnectionTracker.ClearState(packet),
        // A Packet has no length, and counts as a small one.
        CheckPacketLargerAction check => packet.With(check.Target, 0),
        NoteAction or LearnAction => packet,
        // A single packet never exceeds a rate.
        MeterAction => packet,
        _ => null,
    };
}

/// <summary>A field of a packet that got another value.</summary>
public readonly record struct FieldChange(OxmField Field, UInt128 Before, UInt128 After)
{
    /// <summary>As in <c>nw_ttl 64 → 63</c>.</summary>
    public override string ToString() => $"{Field} {Field.TextOf(Before)} → {Field.TextOf(After)}";
}
