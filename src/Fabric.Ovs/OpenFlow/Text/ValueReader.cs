using System.Net;
using System.Net.Sockets;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Reads what <see cref="FieldText"/> writes: a field's value and mask.</summary>
internal static class ValueReader
{
    /// <summary>Reads <c>VALUE</c> or <c>VALUE/MASK</c>.</summary>
    internal static (Bits128 Value, Bits128 Mask) Read(OxmField field, string text)
    {
        var (value, mask) = Split(field, text);
        if (((value | mask) & ~field.FullMask) != Bits128.None)
            throw new FormatException($"{field}: {text} has more than {field.ValueBits} bits");
        return mask == field.FullMask || mask == Bits128.None || field.Maskable
            ? (value & mask, mask)
            : throw new FormatException($"{field} takes no mask, and {text} has one");
    }

    /// <summary>An IP address without brackets, zone or port.</summary>
    internal static IPAddress ReadAddress(string text, AddressFamily family, string label) =>
        text.AsSpan().IndexOfAny("[]%") < 0 && IPAddress.TryParse(text, out var address) && address.AddressFamily == family
            && (family == AddressFamily.InterNetworkV6 || text.AsSpan().Count('.') == 3)
            ? address
            : throw new FormatException($"{label}: '{text}' is not an IPv{(family == AddressFamily.InterNetwork ? 4 : 6)} address");

    private static (Bits128 Value, Bits128 Mask) Split(OxmField field, string text)
    {
        switch (field.Format)
        {
            case FieldFormat.Port16:
                var port = OfPort.Read(text, field.Name).Value;
                return (port >= 0xffff_ff00 ? port & 0xffff : port, field.FullMask);
            case FieldFormat.Port32:
                return (OfPort.Read(text, field.Name).Value, field.FullMask);
            case FieldFormat.Fragment when FieldText.FragmentBits(text) is { } bits:
                return bits;
            case FieldFormat.CtState or FieldFormat.TcpFlags when !char.IsAsciiDigit(text.FirstOrDefault()):
                return ReadFlags(field, text);
        }

        var slash = text.IndexOf('/', StringComparison.Ordinal);
        return slash < 0
            ? (ReadOne(field, text), field.FullMask)
            : (ReadOne(field, text[..slash]), ReadMask(field, text[(slash + 1)..]));
    }

    private static Bits128 ReadOne(OxmField field, string text) => field.Format switch
    {
        FieldFormat.Mac => EthAddr.Parse(text).Value,
        FieldFormat.Ipv4 => FieldText.ToNumber(ReadAddress(text, AddressFamily.InterNetwork, field.Name)),
        FieldFormat.Ipv6 => FieldText.ToNumber(ReadAddress(text, AddressFamily.InterNetworkV6, field.Name)),
        _ => NumberText.Read(text, UInt128.MaxValue, field.Name),
    };

    private static Bits128 ReadMask(OxmField field, string text)
    {
        if (field.Format is not (FieldFormat.Ipv4 or FieldFormat.Ipv6) || !NumberText.TryRead(text, out var prefix))
            return ReadOne(field, text);
        if (prefix > (uint)field.Bits) throw new FormatException($"{field}: the prefix length {text} is more than {field.Bits}");
        return field.FullMask & ~Bits128.Ones(field.Bits - (int)prefix);
    }

    /// <summary><c>+set-clear</c> matches only the named bits; <c>one|other</c> is an exact match.</summary>
    private static (Bits128 Value, Bits128 Mask) ReadFlags(OxmField field, string text)
    {
        var names = FieldText.FlagNames(field);
        if (text.Length == 0) throw new FormatException($"{field} needs a value");
        var signed = text[0] is '+' or '-';
        uint value = 0, mask = 0;
        for (var at = 0; at < text.Length;)
        {
            var set = !signed || text[at] == '+';
            if (signed) at++;
            var length = text.AsSpan(at).IndexOfAny(signed ? "+-" : "|");
            var name = length < 0 ? text[at..] : text.Substring(at, length);
            var bit = Array.IndexOf(names, name);
            if (bit < 0) throw new FormatException($"{field} has no flag '{name}'");
            mask |= 1u << bit;
            if (set) value |= 1u << bit;
            at += name.Length + (signed ? 0 : 1);
        }

        return (value, signed ? mask : field.FullMask);
    }
}
