namespace Fabric.Ovs.OpenFlow;

/// <summary>
/// One field of a match: the bits selected by <see cref="Mask"/> equal <see cref="Value"/>. Values are numbers in
/// host order (an IPv4 address has its first octet highest); bits outside the mask are zero.
/// </summary>
public readonly record struct MatchField
{
    internal MatchField(OxmField field, Bits128 value, Bits128 mask)
    {
        Field = field;
        MaskBits = mask & field.FullMask;
        ValueBits = value & MaskBits;
    }

    /// <summary>The field.</summary>
    public OxmField Field { get; }

    /// <summary>The value to match.</summary>
    public UInt128 Value => ValueBits.ToNumber();

    /// <summary>The bits to compare; never zero.</summary>
    public UInt128 Mask => MaskBits.ToNumber();

    /// <summary>Whether all bits of the field are compared.</summary>
    public bool IsExact => MaskBits == Field.FullMask;

    internal Bits128 ValueBits { get; }

    internal Bits128 MaskBits { get; }
}
