using System.Buffers.Binary;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>The result of a query for A or AAAA records. Only the header and the question are read (RFC 1035, 4.1).</summary>
/// <param name="Port">The pod's OpenFlow port.</param>
/// <param name="Query">From the pod to its resolver.</param>
/// <param name="Error">As <see cref="FailedLookup.Error"/>; null for a success.</param>
internal readonly record struct LookupAnswer(uint Port, ConnectionTuple Query, string Name, bool IsAaaa, string? Error, DateTimeOffset At)
{
    private const int UdpBytes = 8, HeaderBytes = 12, MaxLabelBytes = 63, MaxNameLength = 253, EscapeLength = 4;
    private const ushort A = 1, Aaaa = 28, Internet = 1;
    private const byte ResponseAndOpcode = 0xf8, QueryResponse = 0x80, Truncated = 2;

    /// <summary>Reads a UDP datagram, or its first fragment.</summary>
    public static LookupAnswer? ReadDatagram(uint port, IpPacket packet, DateTimeOffset at) =>
        packet is { Protocol: PortRange.Udp, Payload.Length: >= UdpBytes, Fragment: null or { Offset: 0 } }
            ? Read(port, packet, packet.Payload.Span[UdpBytes..], at) : null;

    /// <returns>Null if the message is malformed, or answers another type. Programs expect those to fail, such as reverse lookups.</returns>
    public static LookupAnswer? Read(uint port, IpPacket packet, ReadOnlySpan<byte> message, DateTimeOffset at)
    {
        if (message.Length < HeaderBytes || (message[2] & ResponseAndOpcode) != QueryResponse || U16(message, 4) != 1)
            return null;
        var question = message[HeaderBytes..];
        if (ReadName(ref question) is not { } name || question.Length < 4 || U16(question, 0) is not (A or Aaaa) || U16(question, 2) != Internet)
            return null;

        var query = new ConnectionTuple(packet.Target, packet.Source, packet.Protocol, DnsLayout.DnsPort);
        // After a truncated answer the client asks again over TCP, which may succeed unseen.
        return new LookupAnswer(port, query, name, U16(question, 0) == Aaaa, (message[2] & Truncated) != 0 ? null : ErrorOf(message), at);
    }

    private static string? ErrorOf(ReadOnlySpan<byte> message) => (message[3] & 0xf) switch
    {
        0 => U16(message, 6) == 0 ? FailedLookup.NoAddress : null,
        1 => "FORMERR",
        2 => FailedLookup.ServerFailure,
        3 => FailedLookup.NoSuchName,
        4 => "NOTIMP",
        5 => FailedLookup.Refused,
        var code => string.Create(CultureInfo.InvariantCulture, $"RCODE{code}"),
    };

    /// <summary>Reads an uncompressed name in lower case, with special bytes escaped as in <see cref="DnsResponse"/>.</summary>
    private static string? ReadName(ref ReadOnlySpan<byte> bytes)
    {
        Span<char> text = stackalloc char[MaxNameLength + 1 + MaxLabelBytes * EscapeLength];
        var length = 0;
        while (bytes is [> 0 and <= MaxLabelBytes and var count, ..] && count < bytes.Length && length < MaxNameLength)
        {
            if (length > 0)
                text[length++] = '.';
            foreach (var b in bytes.Slice(1, count))
            {
                if (char.IsAsciiLetterOrDigit((char)b) || (char)b is '-' or '_')
                    text[length++] = char.ToLowerInvariant((char)b);
                else if (text[length..].TryWrite(CultureInfo.InvariantCulture, $"\\{b:000}", out var written))
                    length += written;
            }
            bytes = bytes[(1 + count)..];
        }

        if (bytes is not [0, ..] || length is 0 or > MaxNameLength)
            return null;
        bytes = bytes[1..];
        return new string(text[..length]);
    }

    private static ushort U16(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt16BigEndian(bytes[at..]);
}
