using System.Globalization;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Parses numbers as ovs-ofctl does: decimal, or hexadecimal with the prefix 0x.</summary>
internal static class NumberText
{
    /// <summary>Reads a number up to <paramref name="most"/>; <paramref name="what"/> names it in the error message.</summary>
    internal static UInt128 Read(string? text, UInt128 most, string what)
    {
        if (!TryRead(text, out var number)) throw new FormatException($"{what}: '{text}' is not a number");
        return number <= most ? number : throw new FormatException($"{what}: {text} is more than {most}");
    }

    internal static bool TryRead(string? text, out UInt128 number)
    {
        var hex = text is not null && text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        return UInt128.TryParse(
            hex ? text.AsSpan(2) : text, hex ? NumberStyles.AllowHexSpecifier : NumberStyles.None, CultureInfo.InvariantCulture,
            out number);
    }

    /// <summary>Reads whole octets written in hexadecimal.</summary>
    internal static byte[] ReadBytes(string? hex, string what)
    {
        try
        {
            return Convert.FromHexString(hex ?? "");
        }
        catch (FormatException)
        {
            throw new FormatException($"{what}: '{hex}' is not a sequence of hexadecimal octets");
        }
    }
}
