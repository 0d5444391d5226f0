using System.Collections.Frozen;
using System.Globalization;
using System.Net;
using System.Text;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Writes field values the way ovs-ofctl does.</summary>
internal static class FieldText
{
    private static readonly string[] CtStateNames = ["new", "est", "rel", "rpl", "inv", "trk", "snat", "dnat"];

    private static readonly string[] TcpFlagNames =
        ["fin", "syn", "rst", "psh", "ack", "urg", "ece", "cwr", "ns", "[200]", "[400]", "[800]"];

    /// <summary>The value as an argument of set_field.</summary>
    internal static void AppendSetValue(StringBuilder s, OxmField field, Bits128 value, Bits128 mask)
    {
        var exact = mask == field.FullMask;
        if (field.Format == FieldFormat.Decimal)
        {
            s.Append(CultureInfo.InvariantCulture, $"{(ulong)value}");
            if (!exact) AppendHex(s.Append('/'), mask);
        }
        else if (field.Format == FieldFormat.Hex)
        {
            AppendHex(s, value);
            if (!exact) AppendHex(s.Append('/'), mask);
        }
        else
        {
            AppendTypedValue(s, field, value, mask);
        }
    }

    /// <summary>Appends an address, port or flag value. These have the same form in a match and in set_field.</summary>
    internal static void AppendTypedValue(StringBuilder s, OxmField field, Bits128 value, Bits128 mask)
    {
        var exact = mask == field.FullMask;
        switch (field.Format)
        {
            case FieldFormat.Mac:
                s.Append(new EthAddr((ulong)value).ToString());
                if (!exact) s.Append('/').Append(new EthAddr((ulong)mask).ToString());
                break;
            case FieldFormat.Ipv4:
                AppendIpv4(s, (uint)value);
                AppendMask(s, mask, 32);
                break;
            case FieldFormat.Ipv6:
                AppendIpv6(s, value);
                AppendMask(s, mask, 128);
                break;
            case FieldFormat.CtState or FieldFormat.TcpFlags:
                AppendFlags(s, FlagNames(field), (uint)value, (uint)mask, exact);
                break;
            case FieldFormat.Port16:
                s.Append(OfPort.FromUInt16((ushort)value).ToString());
                break;
            case FieldFormat.Port32:
                s.Append(new OfPort((uint)value).ToString());
                break;
            case FieldFormat.Fragment:
                s.Append(FragmentName((uint)value, (uint)mask));
                break;
            default:
                throw new System.Diagnostics.UnreachableException(field.Format.ToString());
        }
    }

    /// <summary>C's %#x: a plain 0 for zero, else 0x and the digits.</summary>
    internal static void AppendHex(StringBuilder s, Bits128 value)
    {
        if (value == Bits128.None) s.Append('0');
        else s.Append("0x").Append(value.ToString());
    }

    internal static void AppendIpv4(StringBuilder s, uint value) => s.Append(CultureInfo.InvariantCulture,
        $"{value >> 24}.{(value >> 16) & 255}.{(value >> 8) & 255}.{value & 255}");

    /// <summary>
    /// The form of inet_ntop(3): the first longest run of two or more zero groups becomes "::", and ::a.b.c.d and
    /// ::ffff:a.b.c.d end in dotted form. IPAddress.ToString differs for ISATAP addresses.
    /// </summary>
    internal static void AppendIpv6(StringBuilder s, Bits128 value)
    {
        int start = -1, length = 1;
        for (var i = 0; i < 8; i++)
        {
            var run = 0;
            while (i + run < 8 && Ipv6Group(value, i + run) == 0) run++;
            if (run > length) (start, length) = (i, run);
            i += run;
        }

        for (var i = 0; i < 8; i++)
        {
            if (i == start)
            {
                s.Append(i == 0 ? "::" : ":");
                i += length - 1;
                continue;
            }

            if (i == 6 && start == 0 && (length == 6 || (length == 5 && Ipv6Group(value, 5) == 0xffff)))
            {
                AppendIpv4(s, (uint)value);
                return;
            }

            s.Append(CultureInfo.InvariantCulture, $"{Ipv6Group(value, i):x}");
            if (i < 7) s.Append(':');
        }
    }

    /// <summary>The two fragment bits (1 = any, 2 = later) by the name ovs-ofctl gives the combination.</summary>
    internal static string FragmentName(uint value, uint mask) => (value, mask) switch
    {
        (0, 3) or (0, 1) => "no",
        (1, 3) => "first",
        (3, 3) or (2, 2) => "later",
        (1, 1) => "yes",
        (0, 2) => "not_later",
        _ => "<error>",
    };

    /// <summary>The inverse of <see cref="FragmentName"/>: the value and mask that ovs-ofctl would send; null for an unknown name.</summary>
    internal static (Bits128 Value, Bits128 Mask)? FragmentBits(string name) => name switch
    {
        "no" => (0UL, 3UL),
        "yes" => (1UL, 1UL),
        "first" => (1UL, 3UL),
        "later" => (3UL, 3UL),
        "not_later" => (0UL, 2UL),
        _ => null,
    };

    /// <summary>The names of a field's bits, from the lowest.</summary>
    internal static string[] FlagNames(OxmField field) => field.Format == FieldFormat.CtState ? CtStateNames : TcpFlagNames;

    /// <summary>Reads an address into a number whose highest octet is the first.</summary>
    internal static Bits128 ToNumber(IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        if (!address.TryWriteBytes(bytes, out var written)) throw new ArgumentException("not an IP address");
        var value = Bits128.None;
        foreach (var octet in bytes[..written]) value = (value << 8) | octet;
        return value;
    }

    private static uint Ipv6Group(Bits128 value, int index) => (uint)(value >> (112 - 16 * index)) & 0xffff;

    private static void AppendMask(StringBuilder s, Bits128 mask, int width)
    {
        if (mask == Bits128.Ones(width)) return;
        s.Append('/');
        if (mask == (Bits128.Ones(width) << (width - mask.PopCount) & Bits128.Ones(width))) s.Append(mask.PopCount);
        else if (width == 32) AppendIpv4(s, (uint)mask);
        else AppendIpv6(s, mask);
    }

    private static void AppendFlags(StringBuilder s, string[] names, uint value, uint mask, bool exact)
    {
        if (exact && value == 0)
        {
            s.Append('0');
            return;
        }

        var first = true;
        for (var bit = 0; bit < names.Length; bit++)
        {
            var flag = 1u << bit;
            if (((exact ? value : mask) & flag) == 0) continue;
            if (exact && !first) s.Append('|');
            if (!exact) s.Append((value & flag) != 0 ? '+' : '-');
            s.Append(names[bit]);
            first = false;
        }
    }
}

/// <summary>Fields that are aliases for one or more fields, as xreg0 is for reg0 and reg1.</summary>
internal static class FieldAliases
{
    private static readonly FrozenDictionary<OxmField, (OxmField Part, int Offset)[]> Parts = OxmField.XRegisters
        .Select((field, i) => (field, Registers(2 * i, 2)))
        .Concat(OxmField.XXRegisters.Select((field, i) => (field, Registers(4 * i, 4))))
        .Append((OxmField.VlanTci, [(OxmField.VlanVid, 0), (OxmField.VlanPcp, 13)]))
        .Append((OxmField.NwTos, [(OxmField.IpDscp, 2)]))
        .ToFrozenDictionary(pair => pair.field, pair => pair.Item2);

    /// <summary>The underlying fields of an alias, each with the offset of its lowest bit; null if the field is not an alias.</summary>
    internal static (OxmField Part, int Offset)[]? PartsOf(OxmField field) => Parts.GetValueOrDefault(field);

    /// <summary>What a match requires of a field. An alias is assembled from its parts, because a match stores only these.</summary>
    internal static (Bits128 Value, Bits128 Mask) Read(Match match, OxmField field)
    {
        var (value, mask) = (Bits128.None, Bits128.None);
        foreach (var (part, offset) in PartsOf(field) is { } parts ? (ReadOnlySpan<(OxmField, int)>)parts : [(field, 0)])
        {
            if (match.Find(part) is { } found)
                (value, mask) = (value | (found.ValueBits << offset), mask | (found.MaskBits << offset));
        }

        return (value, mask);
    }

    private static (OxmField, int)[] Registers(int first, int count) =>
        [.. Enumerable.Range(0, count).Select(i => (OxmField.Registers[first + i], 32 * (count - 1 - i)))];
}
