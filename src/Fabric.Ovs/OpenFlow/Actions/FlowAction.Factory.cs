using System.Net;
using System.Net.Sockets;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Factory methods for actions.</summary>
public abstract partial record FlowAction
{
    /// <summary>Outputs to the ingress port.</summary>
    public static FlowAction ToInPort { get; } = new OutputAction(OfPort.InPort);

    /// <summary>Outputs to the bridge's LOCAL port.</summary>
    public static FlowAction Local { get; } = new OutputAction(OfPort.Local);

    /// <summary>Forwards as a MAC-learning switch.</summary>
    public static FlowAction Normal { get; } = new OutputAction(OfPort.Normal);

    /// <summary>Decrements the TTL or hop limit. At zero, the packet is sent to the controller or dropped.</summary>
    public static FlowAction DecTtl { get; } = new DecTtlAction();

    /// <summary>Removes the outer VLAN tag.</summary>
    public static FlowAction PopVlan { get; } = new PopVlanAction();

    /// <summary>Clears the packet's conntrack state.</summary>
    public static FlowAction CtClear { get; } = new CtClearAction();

    /// <summary>Outputs to a port.</summary>
    public static FlowAction Output(OfPort port) => new OutputAction(port);

    /// <summary>Outputs to the port whose number is in the low 16 bits of a field.</summary>
    public static FlowAction Output(Subfield source) => new OutputFieldAction(source);

    /// <summary>Writes a whole field.</summary>
    public static FlowAction SetField(OxmField field, UInt128 value) => new SetFieldAction(field, (Bits128)value);

    /// <summary>Writes a whole field.</summary>
    public static FlowAction SetField(OxmField field, ulong value) => new SetFieldAction(field, (Bits128)value);

    /// <summary>Writes the bits of the mask.</summary>
    public static FlowAction SetField(OxmField field, UInt128 value, UInt128 mask) =>
        new SetFieldAction(field, value, mask);

    /// <summary>Writes an Ethernet address.</summary>
    public static FlowAction SetField(OxmField field, EthAddr value) => SetField(field, value.Value);

    /// <summary>Writes an IP address.</summary>
    /// <exception cref="ArgumentException">The address is not of the field's family.</exception>
    public static FlowAction SetField(OxmField field, IPAddress value)
    {
        ArgumentNullException.ThrowIfNull(field);
        ArgumentNullException.ThrowIfNull(value);
        if (field.Bits != (value.AddressFamily == AddressFamily.InterNetwork ? 32 : 128))
            throw new ArgumentException($"{field} takes no address of family {value.AddressFamily}", nameof(value));
        return new SetFieldAction(field, FieldText.ToNumber(value));
    }

    /// <summary>Writes a subfield: a set_field with the mask of its bits.</summary>
    public static FlowAction Load(Subfield target, UInt128 value) => SetFieldAction.ForSubfield(target, value);

    /// <summary>Writes a subfield: a set_field with the mask of its bits.</summary>
    public static FlowAction Load(Subfield target, ulong value) => SetFieldAction.ForSubfield(target, value);

    /// <summary>Sets the VLAN id, 0–4095, of a packet that has a tag.</summary>
    public static FlowAction SetVlan(ushort vid)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(vid, 4095);
        return SetField(OxmField.VlanVid, 0x1000u | vid);
    }

    /// <summary>Adds a VLAN tag with id 0; 0x8100 is 802.1Q, 0x88a8 is 802.1ad.</summary>
    public static FlowAction PushVlan(ushort etherType = 0x8100) => new PushVlanAction(etherType);

    /// <summary>Copies a subfield into another of the same width.</summary>
    public static FlowAction Move(Subfield source, Subfield target) => new MoveAction(source, target);

    /// <summary>Looks the packet up in another table, then continues with the next action.</summary>
    public static FlowAction Resubmit(byte table) => new ResubmitAction(OfPort.InPort, table, false);

    /// <summary>Continues in a later table; must be the last action.</summary>
    public static FlowAction GotoTable(byte table) => new GotoTableAction(table);

    /// <summary>Sends the packet to a group.</summary>
    public static FlowAction Group(uint id) => new GroupAction(id);

    /// <summary>Makes the flow's match an alternative in one clause of a conjunctive match. Clauses count from 1.</summary>
    public static FlowAction Conjunction(uint id, int clause, int clauses) => new ConjunctionAction(id, clause, clauses);

    /// <summary>Applies a meter, which drops packets above its rate.</summary>
    public static FlowAction Meter(uint id) => new MeterAction(id);

    /// <summary>Does nothing; keeps bytes in the flow, padded with zeros to 6, 14, 22, … bytes.</summary>
    public static FlowAction Note(ReadOnlySpan<byte> data) => NoteAction.Create(data);

    /// <summary>Sends the packet through the connection tracker.</summary>
    /// <param name="commit">Commit the connection. Otherwise its state is only looked up.</param>
    /// <param name="force">Replace a connection committed in the other direction; needs commit.</param>
    /// <param name="zone">The zone, when <paramref name="zoneField"/> is not given.</param>
    /// <param name="zoneField">16 bits of a field holding the zone.</param>
    /// <param name="table">The table in which a tracked copy of the packet continues.</param>
    /// <param name="nat">Address translation.</param>
    /// <param name="exec">Writes to ct_mark and ct_label; needs commit.</param>
    public static FlowAction Ct(
        bool commit = false, bool force = false, ushort zone = 0, Subfield? zoneField = null, byte? table = null,
        NatAction? nat = null, ActionList? exec = null) =>
        new CtAction(commit, force, zone, zoneField, table, nat is null ? exec ?? [] : [nat, .. exec ?? []]);
}
