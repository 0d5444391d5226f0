using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Writes a MetalLB pool's addresses as ranges. MetalLB assigns a CIDR's first and last address too, and Fabric would not.</summary>
internal static class MetalLbAddresses
{
    /// <summary>The AddressPool schema's limit.</summary>
    private const int MaxRanges = 64;

    /// <param name="avoidsBuggy">MetalLB's <c>avoidBuggyIPs</c>: whether IPv4 addresses that end in .0 or .255 are excluded.</param>
    /// <exception cref="FormatException">An entry is invalid, or there are too many.</exception>
    public static ImmutableArray<string> Convert(ImmutableArray<string> entries, bool avoidsBuggy)
    {
        var ranges = entries.Select(Parse).SelectMany(range => avoidsBuggy && !range.IsV6 ? WithoutBuggy(range) : [range]).Take(MaxRanges + 1).ToList();
        return ranges.Count switch
        {
            0 => throw new FormatException("it has no addresses"),
            > MaxRanges => throw new FormatException($"it needs more than {MaxRanges} ranges. Split it{(avoidsBuggy ? ", or remove avoidBuggyIPs" : "")}"),
            _ => [.. ranges.Select(range => range.First == range.Last ? $"{range.First}" : $"{range.First}-{range.Last}")],
        };
    }

    private static AddressRange Parse(string? entry)
    {
        var text = entry?.Replace(" ", "", StringComparison.Ordinal) ?? "";
        // MetalLB ignores a CIDR's host bits.
        if (text.Split('/') is [var network, var length] && IpAddress.TryParse(network, null, out var address)
            && int.TryParse(length, NumberStyles.None, CultureInfo.InvariantCulture, out var bits) && bits <= address.Width
                && new Cidr(address, bits) is var cidr)
            return new AddressRange(cidr.Network, cidr.Last);
        return AddressRange.TryParse(text, null, out var range) ? range : throw new FormatException($"'{entry}' is neither a CIDR nor FIRST-LAST");
    }

    private static IEnumerable<AddressRange> WithoutBuggy(AddressRange range)
    {
        for (var block = (long)range.First.Bits & ~0xFFL; block <= (long)range.Last.Bits; block += 0x100)
        {
            var (first, last) = (Math.Max(block + 1, (long)range.First.Bits), Math.Min(block + 0xFE, (long)range.Last.Bits));
            if (first <= last)
                yield return new AddressRange(IpAddress.V4((uint)first), IpAddress.V4((uint)last));
        }
    }
}
