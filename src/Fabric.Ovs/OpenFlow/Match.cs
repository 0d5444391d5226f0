using System.Collections.Immutable;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>
/// What packets a flow applies to: an immutable set of fields with masks, compared by content. Built fluently from
/// <see cref="Any"/>; each step returns a new match. A field given twice keeps the later value.
/// </summary>
/// <remarks>
/// The form is canonical: fields are in printing order, bits outside a mask are zero, all-zero masks are absent,
/// xregN and xxregN are held as regN, vlan_tci as vlan_vid and vlan_pcp. So a match read back from Open vSwitch
/// equals the one that was sent.
/// </remarks>
public sealed partial class Match : IEquatable<Match>
{
    private int _hash;

    private Match(ImmutableArray<MatchField> fields, string opaque)
    {
        Fields = fields;
        Opaque = opaque;
    }

    /// <summary>Matches every packet.</summary>
    public static Match Any { get; } = new([], "");

    /// <summary>The fields in the order ovs-ofctl prints them.</summary>
    public ImmutableArray<MatchField> Fields { get; }

    /// <summary>OXM entries of fields this library does not know, as received, in hexadecimal; usually empty.</summary>
    public string Opaque { get; }

    /// <summary>The field's value and mask, or null when the field is wildcarded.</summary>
    public MatchField? Find(OxmField field)
    {
        foreach (var candidate in Fields)
        {
            if (ReferenceEquals(candidate.Field, field)) return candidate;
        }

        return null;
    }

    /// <summary>Requires the bits of <paramref name="mask"/> in <paramref name="field"/> to equal the value.</summary>
    /// <exception cref="ArgumentException">The value does not fit, or the mask is not allowed.</exception>
    public Match With(OxmField field, UInt128 value, UInt128 mask) => Require(field, value, mask);

    /// <summary>Requires the bits of <paramref name="mask"/> in <paramref name="field"/> to equal the value.</summary>
    /// <exception cref="ArgumentException">The value does not fit, or the mask is not allowed.</exception>
    public Match With(OxmField field, ulong value, ulong mask) => Require(field, value, mask);

    /// <summary>Requires the whole of <paramref name="field"/> to equal the value.</summary>
    /// <exception cref="ArgumentException">The value does not fit.</exception>
    public Match With(OxmField field, UInt128 value) => Require(field, value);

    /// <summary>Requires the whole of <paramref name="field"/> to equal the value.</summary>
    /// <exception cref="ArgumentException">The value does not fit.</exception>
    public Match With(OxmField field, ulong value) => Require(field, value);

    /// <summary>Requires the bits of a subfield to equal the value; the field's other bits stay as they were.</summary>
    /// <exception cref="ArgumentException">The value does not fit, or the field takes no mask.</exception>
    public Match With(Subfield subfield, UInt128 value) => Require(subfield, value);

    /// <summary>Requires the bits of a subfield to equal the value; the field's other bits stay as they were.</summary>
    /// <exception cref="ArgumentException">The value does not fit, or the field takes no mask.</exception>
    public Match With(Subfield subfield, ulong value) => Require(subfield, value);

    /// <summary>The match as ovs-ofctl prints it, without a priority; empty for <see cref="Any"/>.</summary>
    public override string ToString()
    {
        var s = new StringBuilder();
        MatchText.Append(s, this, 32768);
        return s.ToString();
    }

    /// <inheritdoc/>
    public bool Equals(Match? other)
    {
        if (ReferenceEquals(this, other)) return true;
        return other is not null && GetHashCode() == other.GetHashCode() && Opaque == other.Opaque
            && Fields.AsSpan().SequenceEqual(other.Fields.AsSpan());
    }

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Match);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        // Zero means "not computed yet"; a race computes the same number twice.
        if (_hash != 0) return _hash;
        var hash = new HashCode();
        hash.Add(Opaque);
        foreach (var field in Fields)
        {
            hash.Add(field.Field.OxmId);
            hash.Add(field.ValueBits);
            hash.Add(field.MaskBits);
        }

        var code = hash.ToHashCode();
        return _hash = code == 0 ? 1 : code;
    }

    /// <summary>A match on the same bits of the same fields, with other values.</summary>
    internal Match WithValues(Func<OxmField, Bits128> valueOf)
    {
        var fields = ImmutableArray.CreateBuilder<MatchField>(Fields.Length);
        foreach (var field in Fields) fields.Add(new MatchField(field.Field, valueOf(field.Field), field.MaskBits));
        return new Match(fields.MoveToImmutable(), Opaque);
    }

    /// <summary>Adds OXM entries of unknown fields, as received.</summary>
    internal Match WithOpaque(ReadOnlySpan<byte> oxm) => new(Fields, Opaque + Convert.ToHexStringLower(oxm));

    private Match Require(OxmField field, Bits128 value, Bits128? bits = null) => Put(field, value, FieldMasks.Validate(field, value, bits));

    private Match Require(Subfield subfield, Bits128 value)
    {
        var ((oldValue, oldMask), (shifted, mask)) = (FieldAliases.Read(this, subfield.Field), FieldMasks.ShiftIntoField(subfield, value));
        return Require(subfield.Field, (oldValue & ~mask) | shifted, oldMask | mask);
    }

    /// <summary>Like <see cref="With(OxmField, UInt128, UInt128)"/> for values that came from the switch.</summary>
    internal Match Put(OxmField field, Bits128 value, Bits128 mask)
    {
        if (FieldAliases.PartsOf(field) is { } parts)
        {
            return parts.Aggregate(this, (match, part) =>
                match.Insert(new MatchField(part.Part, value >> part.Offset, mask >> part.Offset)));
        }

        if (field == OxmField.InPort16)
            return Put(OxmField.InPort, OfPort.FromUInt16((ushort)value).Value, uint.MaxValue);
        return Insert(new MatchField(field, value, mask));
    }

    private Match Insert(MatchField entry)
    {
        var at = 0;
        while (at < Fields.Length && Fields[at].Field.MatchOrder < entry.Field.MatchOrder) at++;
        var replaces = at < Fields.Length && ReferenceEquals(Fields[at].Field, entry.Field);
        if (entry.MaskBits == Bits128.None) return replaces ? new Match(Fields.RemoveAt(at), Opaque) : this;
        return new Match(replaces ? Fields.SetItem(at, entry) : Fields.Insert(at, entry), Opaque);
    }
}
