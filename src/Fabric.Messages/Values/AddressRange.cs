using System.Globalization;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>Addresses of one family from the first to the last, both included. Its text is <c>A-B</c>, or <c>A</c> for a single one.</summary>
[JsonConverter(typeof(ParsableJsonConverter<AddressRange>))]
public readonly record struct AddressRange : IComparable<AddressRange>, ITextValue<AddressRange>
{
    /// <exception cref="ArgumentException">The last address comes before the first, or is of the other family.</exception>
    public AddressRange(IpAddress first, IpAddress last)
    {
        if (first.IsV6 != last.IsV6 || last < first)
            throw new ArgumentException($"{first}-{last} is not a valid address range", nameof(last));
        (First, Last) = (first, last);
    }

    public IpAddress First { get; }

    public IpAddress Last { get; }

    public bool IsV6 => First.IsV6;

    /// <summary>The number of addresses; at most <see cref="UInt128.MaxValue"/>.</summary>
    public UInt128 Size => Last.Bits - First.Bits is var distance && distance == UInt128.MaxValue ? distance : distance + 1;

    public bool Contains(IpAddress address) => address.IsV6 == IsV6 && address >= First && address <= Last;

    public bool Overlaps(AddressRange other) => other.IsV6 == IsV6 && First <= other.Last && other.First <= Last;

    public bool Overlaps(Cidr cidr) => Overlaps(new AddressRange(cidr.Network, cidr.Last));

    /// <summary>The parts that remain without some addresses, in order.</summary>
    public IEnumerable<AddressRange> Except(IEnumerable<IpAddress> addresses)
    {
        var first = First;
        foreach (var address in addresses.Where(Contains).Distinct().Order())
        {
            if (address > first)
                yield return new AddressRange(first, first.Plus(address.Bits - first.Bits - 1));
            if (address == Last)
                yield break;
            first = address.Plus(1);
        }
        yield return new AddressRange(first, Last);
    }

    public static AddressRange Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var result) ? result : throw new FormatException($"'{s}' is not a range of addresses (FIRST-LAST)");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out AddressRange result)
    {
        result = default;
        var dash = s.IndexOf('-');
        if (!IpAddress.TryParse(dash < 0 ? s : s[..dash], provider, out var first))
            return false;
        var last = first;
        if (dash >= 0 && !IpAddress.TryParse(s[(dash + 1)..], provider, out last) || first.IsV6 != last.IsV6 || last < first)
            return false;
        result = new AddressRange(first, last);
        return true;
    }

    public int CompareTo(AddressRange other) => First.CompareTo(other.First) is not 0 and var order ? order : Last.CompareTo(other.Last);

    public override string ToString() =>
        First == Last ? First.ToString() : string.Create(CultureInfo.InvariantCulture, $"{First}-{Last}");
}
