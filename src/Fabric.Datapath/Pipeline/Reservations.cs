using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Pipeline;

/// <summary>Collects the tables, priorities, bits and marks of one owner (the core or a feature) for <see cref="ReservationCheck"/>. Mutable.</summary>
/// <remarks>Numbers are declared rather than allocated, because journals, connections and installed flows keep them across upgrades.</remarks>
/// <param name="owner">The name of the feature's folder.</param>
public sealed class Reservations(string owner)
{
    private readonly List<Reservation> _items = [];

    public IReadOnlyList<Reservation> Items => _items;

    /// <summary>Reserves a table, and the priority of its default flow. Other owners may reserve other priorities in it.</summary>
    public Reservations Table(PipelineTable table) => Numbers(NumberKind.Table, (byte)table).Priorities(table, FlowPriority.Default);

    public Reservations Tables(IEnumerable<FeatureTable> tables)
    {
        foreach (var table in tables)
            Table(table.Number);
        return this;
    }

    public Reservations Priorities(PipelineTable table, params ReadOnlySpan<ushort> priorities)
    {
        foreach (var priority in priorities)
            PriorityRange(table, priority, priority);
        return this;
    }

    public Reservations PriorityRange(PipelineTable table, ushort first, ushort last) =>
        Add(new(owner, NumberKind.Priority, first, last) { Table = (byte)table });

    /// <summary>
    /// Reserves a priority that another owner uses too. No packet may match flows of both, because OpenFlow does not define which one applies. Give
    /// the reason in a comment.
    /// </summary>
    public Reservations SharedPriority(PipelineTable table, ushort priority, string otherOwner) =>
        Add(new(owner, NumberKind.Priority, priority, priority) { Table = (byte)table, SharedWith = otherOwner });

    /// <exception cref="ArgumentException">A field is not reg0 to reg15, ct_mark or ct_label. An alias such as xreg0 would hide a collision.</exception>
    public Reservations Bits(params ReadOnlySpan<Subfield> subfields)
    {
        foreach (var bits in subfields)
        {
            if (!OxmField.Registers.Contains(bits.Field) && bits.Field != OxmField.CtMark && bits.Field != OxmField.CtLabel)
                throw new ArgumentException($"{owner} can't reserve bits of {bits.Field}: use reg0 to reg15, ct_mark or ct_label", nameof(subfields));
            Add(new(owner, NumberKind.FieldBit, (uint)bits.Offset, (uint)(bits.Offset + bits.Bits - 1)) { Field = bits.Field.Name });
        }
        return this;
    }

    public Reservations CookieKinds(params ReadOnlySpan<FlowKind> kinds)
    {
        foreach (var kind in kinds)
            Numbers(NumberKind.CookieKind, (byte)kind);
        return this;
    }

    /// <summary>Reserves each bit of a mask as a <see cref="NumberKind.PacketMarkBit"/>.</summary>
    public Reservations PacketMarkBits(uint mask)
    {
        for (var bit = 0; bit < 32; bit++)
        {
            if ((mask >> bit & 1) != 0)
                Numbers(NumberKind.PacketMarkBit, (uint)bit);
        }
        return this;
    }

    /// <summary>Reserves numbers of a kind that has no method of its own.</summary>
    public Reservations Numbers(NumberKind kind, params ReadOnlySpan<uint> numbers)
    {
        foreach (var number in numbers)
            Range(kind, number, number);
        return this;
    }

    /// <inheritdoc cref="Numbers"/>
    public Reservations Range(NumberKind kind, uint first, uint last) => Add(new(owner, kind, first, last));

    private Reservations Add(Reservation reservation)
    {
        _items.Add(reservation);
        return this;
    }
}
