using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;

namespace Fabric.Actors;

/// <summary>Appends numbers and strings to a running CRC-32C (docs/journal-format.md, checksum).</summary>
internal static class Checksums
{
    private const int MaxStackBytes = 512;

    /// <summary>Appends a number as eight little-endian bytes.</summary>
    public static uint AppendNumber(uint crc, long value)
    {
        Span<byte> bytes = stackalloc byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, value);
        return Crc32c.Append(crc, bytes);
    }

    /// <summary>Appends a string. Its UTF-8 length comes first, so that moving a character from one field to the next changes the sum.</summary>
    [SkipLocalsInit] // For a short text, zeroing the buffer would cost as much as the rest.
    public static uint AppendText(uint crc, ReadOnlySpan<char> value)
    {
        Span<byte> bytes = stackalloc byte[MaxStackBytes];
        var length = Encoding.UTF8.GetByteCount(value);
        var buffer = length <= MaxStackBytes ? bytes : new byte[length];
        Encoding.UTF8.GetBytes(value, buffer);
        return AppendText(crc, buffer[..length]);
    }

    public static uint AppendText(uint crc, ReadOnlySpan<byte> utf8) => Crc32c.Append(AppendNumber(crc, utf8.Length), utf8);
}
