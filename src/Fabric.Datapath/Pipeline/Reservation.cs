namespace Fabric.Datapath.Pipeline;

/// <summary>An inclusive range of datapath numbers (tables, priorities, register bits or marks) that belongs to the core or to one feature.</summary>
public sealed record Reservation(string Owner, NumberKind Kind, uint First, uint Last)
{
    /// <summary>The table of a <see cref="NumberKind.Priority"/>.</summary>
    public byte? Table { get; init; }

    /// <summary>The field of a <see cref="NumberKind.FieldBit"/>, such as <c>reg0</c>.</summary>
    public string? Field { get; init; }

    /// <summary>Another owner that may use the same priority.</summary>
    public string? SharedWith { get; init; }

    public bool Contains(uint number) => First <= number && number <= Last;

    /// <summary>For example, <c>priority 300 in table 150 (core)</c>.</summary>
    public override string ToString()
    {
        var range = First == Last ? $"{First}" : $"{First}..{Last}";
        var hex = First == Last ? $"0x{First:x}" : $"0x{First:x}..0x{Last:x}";
        var numbers = Kind switch
        {
            NumberKind.Table => $"table {range}",
            NumberKind.Priority => $"priority {range} in table {Table}",
            NumberKind.FieldBit => $"{Field}[{range}]",
            NumberKind.CookieKind => $"cookie kind {range}",
            NumberKind.PacketMark => $"packet mark {hex}",
            NumberKind.PacketMarkBit => $"packet mark bit {range}",
            NumberKind.ConntrackZone => $"conntrack zone {range}",
            NumberKind.Meter => $"meter {range}",
            NumberKind.RoutingTable => $"routing table {hex}",
            NumberKind.RoutingRule => $"routing rule priority {range}",
            _ => $"{Kind} {range}",
        };
        return $"{numbers} ({Owner})";
    }
}

/// <summary>The kinds of numbers that the core and the features divide among themselves.</summary>
public enum NumberKind
{
    /// <summary>An OpenFlow table.</summary>
    Table,

    /// <summary>A flow priority in one table.</summary>
    Priority,

    /// <summary>A bit of a register, of ct_mark or of ct_label.</summary>
    FieldBit,

    CookieKind,

    /// <summary>A value of the whole packet mark.</summary>
    PacketMark,

    /// <summary>A bit of the packet mark that is set and tested alone. No <see cref="PacketMark"/> may have it set.</summary>
    PacketMarkBit,

    ConntrackZone,

    Meter,

    /// <summary>A routing table of the host.</summary>
    RoutingTable,

    /// <summary>The priority of a routing rule of the host (ip-rule(8)).</summary>
    RoutingRule,
}
