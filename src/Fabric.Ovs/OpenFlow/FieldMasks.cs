using System.Net;
using System.Net.Sockets;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Computes the masks of a match, and throws <see cref="ArgumentException"/> for what a field can't hold.</summary>
internal static class FieldMasks
{
    /// <param name="bits">Null: the whole field.</param>
    public static Bits128 Validate(OxmField field, Bits128 value, Bits128? bits)
    {
        ArgumentNullException.ThrowIfNull(field);
        var mask = bits ?? field.FullMask;
        if (((value | mask) & ~field.FullMask) != Bits128.None)
            throw new ArgumentException($"{value}/{mask} has bits outside of {field}", nameof(value));
        if (mask != field.FullMask && mask != Bits128.None && !field.Maskable)
            throw new ArgumentException($"{field} takes no mask", nameof(mask));
        return mask;
    }

    /// <summary>The value and mask that a subfield's value has in its field.</summary>
    public static (Bits128 Value, Bits128 Mask) ShiftIntoField(Subfield subfield, Bits128 value)
    {
        var mask = Bits128.Ones(subfield.Bits) << subfield.Offset;
        var shifted = value << subfield.Offset;
        if ((shifted & ~mask) != Bits128.None || shifted >> subfield.Offset != value)
            throw new ArgumentException($"{value} does not fit into {subfield}", nameof(value));
        return (shifted, mask);
    }

    public static Bits128 PrefixMask(OxmField field, IPAddress address, int prefix)
    {
        ArgumentNullException.ThrowIfNull(address);
        var family = field.Bits == 32 ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
        if (address.AddressFamily != family)
            throw new ArgumentException($"{field} takes no address of family {address.AddressFamily}");
        ArgumentOutOfRangeException.ThrowIfNegative(prefix);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(prefix, field.Bits);
        return field.FullMask & ~Bits128.Ones(field.Bits - prefix);
    }
}
