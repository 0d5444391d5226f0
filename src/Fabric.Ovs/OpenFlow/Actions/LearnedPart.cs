using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>A part of the match or of the actions of a flow that <see cref="LearnAction"/> adds.</summary>
public sealed record LearnedPart
{
    // A part's header (struct nx_action_learn in Open vSwitch's lib/ofp-actions.c): 11 bits for the width, then the destination type and the source
    // type.
    private const int WidthMask = 0x7ff, LoadKind = 1 << 11, KindMask = 3 << 11, Immediate = 1 << 13;

    private LearnedPart(Subfield target, Subfield? source, Bits128 value, bool isLoad)
    {
        if (source is { } from && from.Bits != target.Bits) throw new ArgumentException($"{from} and {target} differ in width");
        if (source is null && value >> target.Bits != Bits128.None) throw new ArgumentException($"{value} does not fit into {target}");
        if (isLoad && !target.Field.Writable) throw new ArgumentException($"{target.Field} is read-only");
        (Target, Source, ValueBits, IsLoad) = (target, source, value, isLoad);
    }

    /// <summary>What the learned flow matches or writes.</summary>
    public Subfield Target { get; }

    /// <summary>The packet field that supplies the value; null to use <see cref="Value"/>.</summary>
    public Subfield? Source { get; }

    /// <summary>The value, unless there is a <see cref="Source"/>.</summary>
    public UInt128 Value => ValueBits.ToNumber();

    private Bits128 ValueBits { get; }

    /// <summary>True for a load action, false for a match.</summary>
    public bool IsLoad { get; }

    /// <summary>Matches the value that the current packet has in the same field.</summary>
    public static LearnedPart Match(Subfield field) => new(field, field, Bits128.None, false);

    /// <summary>Matches <paramref name="target"/> against the current packet's value of <paramref name="source"/>.</summary>
    public static LearnedPart Match(Subfield target, Subfield source) => new(target, source, Bits128.None, false);

    /// <summary>Matches a constant.</summary>
    public static LearnedPart Match(Subfield target, UInt128 value) => new(target, null, value, false);

    /// <summary>Loads the current packet's value of <paramref name="source"/>.</summary>
    public static LearnedPart Load(Subfield target, Subfield source) => new(target, source, Bits128.None, true);

    /// <summary>Loads a constant.</summary>
    public static LearnedPart Load(Subfield target, UInt128 value) => new(target, null, value, true);

    /// <summary>The notation of ovs-actions(7).</summary>
    public override string ToString()
    {
        var s = new StringBuilder();
        if (IsLoad)
        {
            s.Append("load:");
            if (Source is { } from) s.Append(from.ToString());
            else FieldText.AppendHex(s, ValueBits);
            return s.Append("->").Append(Target.ToString()).ToString();
        }

        if (Source is { } source) return source == Target ? $"{Target}" : $"{Target}={source}";
        if (Target.Bits == Target.Field.Bits)
            FieldText.AppendSetValue(s.Append(Target.Field.Name).Append('='), Target.Field, ValueBits, Target.Field.FullMask);
        else
            FieldText.AppendHex(s.Append(Target.ToString()).Append('='), ValueBits);
        return s.ToString();
    }

    internal void WriteTo(WireWriter w)
    {
        w.U16((ushort)(Target.Bits | (IsLoad ? LoadKind : 0) | (Source is null ? Immediate : 0)));
        if (Source is { } source) Write(w, source);
        else w.Number(ValueBits, ValueBytes(Target.Bits));
        Write(w, Target);
    }

    internal static LearnedPart? Read(int header, ref WireReader r)
    {
        var bits = header & WidthMask;
        if ((header & KindMask) is not (0 or LoadKind) || header >= 2 * Immediate || bits is 0 or > 128) return null;
        Subfield? source = null;
        var value = Bits128.None;
        if ((header & Immediate) != 0) value = r.Number(ValueBytes(bits));
        else if ((source = ReadSubfield(bits, ref r)) is null) return null;
        return ReadSubfield(bits, ref r) is { } target ? new LearnedPart(target, source, value, (header & KindMask) == LoadKind) : null;
    }

    private static int ValueBytes(int bits) => (bits + 15) / 16 * 2;

    private static void Write(WireWriter w, Subfield field)
    {
        w.U32(field.Field.NxmHeader);
        w.U16((ushort)field.Offset);
    }

    private static Subfield? ReadSubfield(int bits, ref WireReader r)
    {
        var field = OxmRegistry.Find(r.U32());
        var offset = r.U16();
        return field is null ? default(Subfield?) : new Subfield(field, offset, bits);
    }
}
