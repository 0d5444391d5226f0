using System.Buffers;
using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Linux.Sockets;

/// <summary>One of a network namespace's files of protocol counters, as nstat(8) shows them. It keeps the namespace alive. Not thread-safe.</summary>
public sealed class NetworkCounters : IDisposable
{
    private const int MaxFileBytes = 16 * 1024;

    private readonly SafeFileHandle _file;

    private NetworkCounters(SafeFileHandle file) => _file = file;

    /// <summary>Opens a file in the calling thread's network namespace.</summary>
    /// <param name="name"><c>snmp</c>, <c>netstat</c> or <c>snmp6</c>.</param>
    /// <exception cref="IOException">There is no such file, as for <c>snmp6</c> in a kernel without IPv6.</exception>
    public static NetworkCounters Open(string name) => new(File.OpenHandle($"/proc/thread-self/net/{name}", share: FileShare.ReadWrite));

    /// <summary>Reads the current values, without allocating memory.</summary>
    /// <param name="names">As nstat names them, in UTF-8: <c>TcpRetransSegs</c>, <c>TcpExtListenOverflows</c>, <c>Ip6OutNoRoutes</c>.</param>
    /// <param name="values">Gets the value at each name's index. It stays unchanged for a counter that this file lacks.</param>
    /// <exception cref="IOException">The file can't be read.</exception>
    public void Read(ReadOnlySpan<byte[]> names, Span<long> values)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(MaxFileBytes);
        Parse(buffer.AsSpan(0, RandomAccess.Read(_file, buffer, 0)), names, values);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>Closes the file.</summary>
    public void Dispose() => _file.Dispose();

    /// <summary>A group is a line of names and a line of values, each beginning with <c>GROUP:</c>. snmp6 has a name and its value on each line.</summary>
    internal static void Parse(ReadOnlySpan<byte> text, ReadOnlySpan<byte[]> names, Span<long> values)
    {
        while (!text.IsEmpty)
        {
            var line = Next(ref text, "\n"u8);
            var first = Next(ref line, " \t"u8);
            if (first is not [.. var group, (byte)':'])
            {
                Store([], first, line.Trim(" \t"u8), names, values);
                continue;
            }
            var numbers = Next(ref text, "\n"u8);
            Next(ref numbers, " "u8);
            while (!line.IsEmpty)
                Store(group, Next(ref line, " "u8), Next(ref numbers, " "u8), names, values);
        }
    }

    private static void Store(ReadOnlySpan<byte> group, ReadOnlySpan<byte> name, ReadOnlySpan<byte> number, ReadOnlySpan<byte[]> names, Span<long> values)
    {
        for (var i = 0; i < names.Length; i++)
        {
            var isWanted = names[i].Length == group.Length + name.Length && names[i].AsSpan().EndsWith(name) && names[i].AsSpan().StartsWith(group);
            if (isWanted && Utf8Parser.TryParse(number, out long value, out _))
                values[i] = value;
        }
    }

    private static ReadOnlySpan<byte> Next(scoped ref ReadOnlySpan<byte> rest, ReadOnlySpan<byte> separators)
    {
        var end = rest.IndexOfAny(separators);
        var part = end < 0 ? rest : rest[..end];
        rest = end < 0 ? [] : rest[(end + 1)..];
        return part;
    }
}
