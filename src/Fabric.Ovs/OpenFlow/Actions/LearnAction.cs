using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Adds a flow derived from the packet, or refreshes an existing one (NXAST_LEARN; ovs-actions(7), "The learn action").</summary>
/// <remarks>The packet itself is unchanged. <see cref="Parts"/> defines the learned flow's match and actions.</remarks>
public sealed record LearnAction : FlowAction
{
    private const int HeaderLength = 32;

    /// <exception cref="ArgumentOutOfRangeException">The table is 255; tables are numbered 0–254.</exception>
    public LearnAction(byte table, params ImmutableArray<LearnedPart> parts)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(table, byte.MaxValue);
        Table = table;
        Parts = parts;
    }

    /// <summary>The learned flow's table.</summary>
    public byte Table { get; init; }

    /// <summary>The learned flow's match fields and actions, in order.</summary>
    public ImmutableArray<LearnedPart> Parts { get; init; }

    /// <summary>The learned flow's priority.</summary>
    public ushort Priority { get; init; } = 32768;

    /// <summary>The learned flow's cookie.</summary>
    public ulong Cookie { get; init; }

    /// <summary>The flow expires after this many seconds without a packet; 0 for never.</summary>
    public ushort IdleTimeout { get; init; }

    /// <summary>The flow expires this many seconds after it was last learned; 0 for never.</summary>
    public ushort HardTimeout { get; init; }

    /// <summary>Replaces <see cref="IdleTimeout"/> after a TCP FIN or RST; 0 leaves it unchanged.</summary>
    public ushort FinIdleTimeout { get; init; }

    /// <summary>Replaces <see cref="HardTimeout"/> after a TCP FIN or RST; 0 leaves it unchanged.</summary>
    public ushort FinHardTimeout { get; init; }

    /// <summary>Whether the switch sends a flow-removed message for the learned flow.</summary>
    public bool SendsFlowRemoved { get; init; }

    /// <summary><c>delete_learned</c>: whether the learned flows are deleted with their "teacher", the last flow that has this action.</summary>
    public bool GoesWithTeacher { get; init; }

    /// <inheritdoc/>
    public bool Equals(LearnAction? other) => other is not null && Parts.SequenceEqual(other.Parts)
        && (Table, Priority, Cookie, IdleTimeout, HardTimeout) == (other.Table, other.Priority, other.Cookie, other.IdleTimeout, other.HardTimeout)
        && (FinIdleTimeout, FinHardTimeout, SendsFlowRemoved, GoesWithTeacher)
            == (other.FinIdleTimeout, other.FinHardTimeout, other.SendsFlowRemoved, other.GoesWithTeacher);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Table, Priority, Cookie, IdleTimeout, Parts.Length);

    internal override void AppendTo(StringBuilder s)
    {
        s.Append(CultureInfo.InvariantCulture, $"learn(table={Table}");
        Append(s, "idle_timeout", IdleTimeout);
        Append(s, "hard_timeout", HardTimeout);
        Append(s, "fin_idle_timeout", FinIdleTimeout);
        Append(s, "fin_hard_timeout", FinHardTimeout);
        if (Priority != 32768) s.Append(CultureInfo.InvariantCulture, $",priority={Priority}");
        if (SendsFlowRemoved) s.Append(",send_flow_rem");
        if (GoesWithTeacher) s.Append(",delete_learned");
        if (Cookie != 0) s.Append(CultureInfo.InvariantCulture, $",cookie=0x{Cookie:x}");
        foreach (var part in Parts) s.Append(',').Append(part.ToString());
        s.Append(')');
    }

    internal override void WriteTo(WireWriter w)
    {
        var start = w.Length;
        WriteNicira(w, NiciraAction.Learn, 0);
        w.U16(IdleTimeout);
        w.U16(HardTimeout);
        w.U16(Priority);
        w.U64(Cookie);
        w.U16((ushort)((SendsFlowRemoved ? 1 : 0) | (GoesWithTeacher ? 2 : 0)));
        w.U8(Table);
        w.Zero(1);
        w.U16(FinIdleTimeout);
        w.U16(FinHardTimeout);
        foreach (var part in Parts) part.WriteTo(w);
        w.PadTo8(start);
        w.SetU16(start + 2, w.Length - start);
    }

    /// <summary>Reads what follows the subtype; null if the learned flow has a part that this library does not know.</summary>
    internal static LearnAction? Read(ref WireReader r)
    {
        if (r.Remaining < HeaderLength - 10) return null;
        ushort idle = r.U16(), hard = r.U16(), priority = r.U16();
        var cookie = r.U64();
        var flags = r.U16();
        var table = r.U8();
        r.Skip(1);
        ushort finIdle = r.U16(), finHard = r.U16();
        var parts = ImmutableArray.CreateBuilder<LearnedPart>();
        // A zero is padding.
        while (r.Remaining >= 2 && r.U16() is not 0 and var header)
        {
            if (LearnedPart.Read(header, ref r) is not { } part) return null;
            parts.Add(part);
        }

        return new LearnAction(table, parts.ToImmutable())
        {
            Priority = priority, Cookie = cookie, IdleTimeout = idle, HardTimeout = hard, FinIdleTimeout = finIdle, FinHardTimeout = finHard,
            SendsFlowRemoved = (flags & 1) != 0, GoesWithTeacher = (flags & 2) != 0,
        };
    }

    private static void Append(StringBuilder s, string name, ushort timeout)
    {
        if (timeout != 0) s.Append(CultureInfo.InvariantCulture, $",{name}={timeout}");
    }
}
