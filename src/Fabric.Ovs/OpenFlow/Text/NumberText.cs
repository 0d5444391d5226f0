using System.Globalization;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Parses numbers as ovs-ofctl does: decimal, or hexadecimal with the prefix 0x.</summary>
internal static class NumberText
{
    /// <summary>Reads a number up to <paramref name="max"/>; <paramref name="label"/> names it in the error message.</summary>
    internal static UInt128 Read(string? text, UInt128 max, string label)
    {
        if (!TryRead(text, out var number)) throw new FormatException($"{label}: '{text}' is not a number");
        return number <= max ? number : throw new FormatException($"{label}: {text} is more than {max}");
    }

    internal static bool TryRead(string? text, out UInt128 number)
    {
        var hex = text is not null && text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        return UInt128.TryParse(
            hex ? text.AsSpan(2) : text, hex ? NumberStyles.AllowHexSpecifier : NumberStyles.None, CultureInfo.InvariantCulture,
            out number);
    }

    /// <summary>Reads whole octets written in hexadecimal.</summary>
    internal static byte[] ReadBytes(string? hex, string label)
    {
        try
        {
            return Convert.FromHexString(hex ?? "");
        }
        catch (FormatException)
        {
            throw new FormatException($"{label}: '{hex}' is not a sequence of hexadecimal octets");
        }
    }
}
