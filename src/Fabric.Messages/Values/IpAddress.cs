using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>An IPv4 or IPv6 address as a value: ordered, comparable, and printed as RFC 5952 asks.</summary>
/// <remarks>IPv4 sorts before IPv6. Scope ids are not part of the value.</remarks>
[JsonConverter(typeof(ParsableJsonConverter<IpAddress>))]
public readonly struct IpAddress : IEquatable<IpAddress>, IComparable<IpAddress>, IComparable, ITextValue<IpAddress>
{
    // Not a UInt128: its calling convention may change with the runtime, so code that uses a struct with such a field can't be precompiled.
    private readonly ulong _high;
    private readonly ulong _low;

    private IpAddress(ulong high, ulong low, bool isV6)
    {
        _high = high;
        _low = low;
        IsV6 = isV6;
    }

    public bool IsV6 { get; }

    /// <summary>The address as an unsigned number: 32 bits for IPv4, 128 for IPv6.</summary>
    public UInt128 Bits => new(_high, _low);

    /// <summary>The width of the family in bits: 32 or 128.</summary>
    public int Width => IsV6 ? 128 : 32;

    public static IpAddress V4(uint bits) => new(0, bits, isV6: false);

    public static IpAddress V6(UInt128 bits) => new((ulong)(bits >> 64), (ulong)bits, isV6: true);

    public static IpAddress From(IPAddress address)
    {
        ArgumentNullException.ThrowIfNull(address);
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out var written);
        return written == 4
            ? V4(BinaryPrimitives.ReadUInt32BigEndian(bytes))
            : new IpAddress(BinaryPrimitives.ReadUInt64BigEndian(bytes), BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]), isV6: true);
    }

    public IPAddress ToIPAddress()
    {
        Span<byte> bytes = stackalloc byte[16];
        if (!IsV6)
        {
            BinaryPrimitives.WriteUInt32BigEndian(bytes, (uint)_low);
            return new IPAddress(bytes[..4]);
        }
        BinaryPrimitives.WriteUInt64BigEndian(bytes, _high);
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], _low);
        return new IPAddress(bytes);
    }

    /// <summary>Adds an offset to the address. Throws if the result is outside the family's address space.</summary>
    public IpAddress Plus(UInt128 offset)
    {
        var sum = checked(Bits + offset);
        if (!IsV6 && sum > uint.MaxValue)
            throw new OverflowException($"{this} + {offset} is beyond the last IPv4 address");
        return IsV6 ? V6(sum) : V4((uint)sum);
    }

    /// <summary>The first address of the block of <paramref name="prefixLength"/> around this one: all host bits are zero.</summary>
    internal IpAddress FirstInPrefix(int prefixLength)
    {
        var (high, low) = HostBits(Width - prefixLength);
        return new IpAddress(_high & ~high, _low & ~low, IsV6);
    }

    /// <summary>The last address of the block of <paramref name="prefixLength"/> around this one: all host bits are one.</summary>
    internal IpAddress LastInPrefix(int prefixLength)
    {
        var (high, low) = HostBits(Width - prefixLength);
        return new IpAddress(_high | high, _low | low, IsV6);
    }

    private static (ulong High, ulong Low) HostBits(int count) => count switch
    {
        128 => (ulong.MaxValue, ulong.MaxValue),
        >= 64 => ((1UL << (count - 64)) - 1, ulong.MaxValue),
        _ => (0, (1UL << count) - 1),
    };

    public static IpAddress? ParseOrNull(string? text) => TryParse(text, null, out var result) ? result : null;

    public static IpAddress Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var result) ? result : throw new FormatException($"'{s}' is not an IP address");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out IpAddress result)
    {
        result = default;
        // IPAddress.TryParse also accepts "10.1", hexadecimal and scoped forms, which are mistakes in a configuration.
        var isV4 = s.Count('.') == 3 && !s.Contains(':');
        if (!isV4 && (!s.Contains(':') || s.Contains('%') || s.Contains('[')))
            return false;
        if (isV4 && (s.ContainsAnyExcept("0123456789.") || HasLeadingZero(s)))
            return false;
        if (!IPAddress.TryParse(s, out var parsed))
            return false;
        result = From(parsed);
        return true;
    }

    // 010 is 8 for some programs and 10 for others (RFC 6943, section 3.1.1), so it is refused.
    private static bool HasLeadingZero(ReadOnlySpan<char> s)
    {
        foreach (var part in s.Split('.'))
        {
            var octet = s[part];
            if (octet.Length == 0 || octet.Length > 1 && octet[0] == '0')
                return true;
        }
        return false;
    }

    public int CompareTo(IpAddress other)
    {
        if (IsV6 != other.IsV6)
            return IsV6.CompareTo(other.IsV6);
        return _high != other._high ? _high.CompareTo(other._high) : _low.CompareTo(other._low);
    }

    int IComparable.CompareTo(object? obj) => obj is IpAddress other ? CompareTo(other) : 1;

    public bool Equals(IpAddress other) => IsV6 == other.IsV6 && _high == other._high && _low == other._low;

    public override bool Equals(object? obj) => obj is IpAddress other && Equals(other);

    public override int GetHashCode() => HashCode.Combine(_high, _low, IsV6);

    public override string ToString() => IsV6
        ? ToIPAddress().ToString()
        : string.Create(CultureInfo.InvariantCulture,
            $"{(byte)(_low >> 24)}.{(byte)(_low >> 16)}.{(byte)(_low >> 8)}.{(byte)_low}");

    /// <summary><c>IPv4</c> or <c>IPv6</c>.</summary>
    public string Family => IsV6 ? "IPv6" : "IPv4";

    public AddressFamily NetFamily => IsV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork;

    public static bool operator ==(IpAddress left, IpAddress right) => left.Equals(right);

    public static bool operator !=(IpAddress left, IpAddress right) => !left.Equals(right);

    public static bool operator <(IpAddress left, IpAddress right) => left.CompareTo(right) < 0;

    public static bool operator >(IpAddress left, IpAddress right) => left.CompareTo(right) > 0;

    public static bool operator <=(IpAddress left, IpAddress right) => left.CompareTo(right) <= 0;

    public static bool operator >=(IpAddress left, IpAddress right) => left.CompareTo(right) >= 0;
}
