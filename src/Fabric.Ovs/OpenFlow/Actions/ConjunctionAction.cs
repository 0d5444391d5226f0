using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>
/// Makes the flow's match satisfy one clause of a conjunction (NXAST_CONJUNCTION; ovs-fields(7), "Conjunctive Match Fields"). A packet that satisfies
/// every clause matches the flow with that conj_id.
/// </summary>
/// <remarks>The only other action allowed in such a flow is note.</remarks>
public sealed record ConjunctionAction : FlowAction
{
    /// <exception cref="ArgumentOutOfRangeException">The number of clauses is not 2 to 64, or the clause is out of range.</exception>
    public ConjunctionAction(uint id, int clause, int clauses)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(clauses, 2);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(clauses, 64);
        ArgumentOutOfRangeException.ThrowIfLessThan(clause, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(clause, clauses);
        Id = id;
        Clause = clause;
        Clauses = clauses;
    }

    /// <summary>The conjunction id, which is unique within the table.</summary>
    public uint Id { get; }

    /// <summary>The clause that the flow belongs to, counted from 1.</summary>
    public int Clause { get; }

    /// <summary>How many clauses the conjunction has.</summary>
    public int Clauses { get; }

    internal override void AppendTo(StringBuilder s) =>
        s.Append(CultureInfo.InvariantCulture, $"conjunction({Id},{Clause}/{Clauses})");

    internal override void WriteTo(WireWriter w)
    {
        WriteNicira(w, NiciraAction.Conjunction, 16);
        w.U8((byte)(Clause - 1));
        w.U8((byte)Clauses);
        w.U32(Id);
    }
}
