using System.Numerics;

namespace Fabric.Ovs.OpenFlow;

/// <summary>A field value of up to 128 bits.</summary>
/// <remarks>
/// Only the public API uses <see cref="UInt128"/>. Its calling convention is not stable, so .NET can't precompile code that uses it, and all flow
/// handling would be JIT-compiled at each start.
/// </remarks>
internal readonly record struct Bits128(ulong High, ulong Low)
{
    internal static Bits128 None => default;

    /// <summary>The lowest <paramref name="count"/> bits, 0 to 128.</summary>
    internal static Bits128 Ones(int count) => count switch
    {
        >= 128 => new(ulong.MaxValue, ulong.MaxValue),
        >= 64 => new((1UL << (count - 64)) - 1, ulong.MaxValue),
        _ => new(0, (1UL << count) - 1),
    };

    internal int PopCount => BitOperations.PopCount(High) + BitOperations.PopCount(Low);

    internal UInt128 ToNumber() => new(High, Low);

    public static implicit operator Bits128(ulong low) => new(0, low);

    public static implicit operator Bits128(UInt128 number) => new((ulong)(number >> 64), (ulong)number);

    public static explicit operator ulong(Bits128 bits) => bits.Low;

    public static explicit operator uint(Bits128 bits) => (uint)bits.Low;

    public static explicit operator ushort(Bits128 bits) => (ushort)bits.Low;

    public static Bits128 operator |(Bits128 left, Bits128 right) => new(left.High | right.High, left.Low | right.Low);

    public static Bits128 operator &(Bits128 left, Bits128 right) => new(left.High & right.High, left.Low & right.Low);

    public static Bits128 operator ^(Bits128 left, Bits128 right) => new(left.High ^ right.High, left.Low ^ right.Low);

    public static Bits128 operator ~(Bits128 bits) => new(~bits.High, ~bits.Low);

    public static Bits128 operator <<(Bits128 bits, int shift) => shift switch
    {
        0 => bits,
        >= 128 => None,
        >= 64 => new(bits.Low << (shift - 64), 0),
        _ => new(bits.High << shift | bits.Low >> (64 - shift), bits.Low << shift),
    };

    public static Bits128 operator >>(Bits128 bits, int shift) => shift switch
    {
        0 => bits,
        >= 128 => None,
        >= 64 => new(0, bits.High >> (shift - 64)),
        _ => new(bits.High >> shift, bits.Low >> shift | bits.High << (64 - shift)),
    };

    /// <summary>Hexadecimal, without leading zeros.</summary>
    public override string ToString() => High == 0 ? $"{Low:x}" : $"{High:x}{Low:x16}";
}
