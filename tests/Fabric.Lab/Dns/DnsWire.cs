using System.Buffers.Binary;
using System.Net;
using System.Text;

namespace Fabric.Lab;

/// <summary>Writes and reads simple DNS messages (RFC 1035, 4.1). It shares no code with the agent's parser.</summary>
public static class DnsWire
{
    private const int HeaderBytes = 12;
    private const ushort A = 1, Cname = 5, Aaaa = 28, Srv = 33, Opt = 41, Https = 65;

    /// <param name="ednsBytes">The size of UDP answers that the client accepts; 0: no EDNS.</param>
    public static byte[] Query(string name, bool v6, ushort id = 1, ushort ednsBytes = 0) =>
    [
        .. U16(id), 1, 0, 0, 1, 0, 0, 0, 0, .. U16(ednsBytes > 0 ? 1 : 0), .. Name(name), .. U16(v6 ? Aaaa : A), 0, 1,
        .. ednsBytes > 0 ? [0, .. U16(Opt), .. U16(ednsBytes), 0, 0, 0, 0, 0, 0] : Array.Empty<byte>(),
    ];

    public static byte[] Answer(ReadOnlySpan<byte> query, params IReadOnlyCollection<byte[]> records) =>
    [
        .. query[..2], 0x81, 0x80, 0, 1, .. U16(records.Count), 0, 0, 0, 0, .. query[HeaderBytes..(SkipName(query, HeaderBytes) + 4)],
        .. records.SelectMany(record => record),
    ];

    /// <param name="code">2 is SERVFAIL, 3 NXDOMAIN, and 5 REFUSED.</param>
    public static byte[] Error(ReadOnlySpan<byte> query, byte code) => [.. query[..2], 0x81, (byte)(0x80 | code), .. Answer(query)[4..]];

    /// <param name="name">Null: the question's.</param>
    public static byte[] Address(string? name, IPAddress address, uint ttl) =>
        address.GetAddressBytes() is var bytes ? Record(name, bytes.Length == 4 ? A : Aaaa, ttl, bytes) : [];

    public static byte[] Alias(string? name, string target, uint ttl) => Record(name, Cname, ttl, Name(target));

    /// <summary>An SRV record of the question's name.</summary>
    public static byte[] Service(string target, uint ttl) => Record(null, Srv, ttl, [0, 0, 0, 0, .. U16(443), .. Name(target)]);

    /// <summary>An HTTPS record of the question's name (RFC 9460, 2.2).</summary>
    /// <param name="target">Null: the root, which stands for the record's own name.</param>
    /// <param name="hints">At most one of each family, IPv4 first.</param>
    public static byte[] Binding(int priority, string? target, uint ttl, params IPAddress[] hints) => Record(null, Https, ttl,
    [
        .. U16(priority), .. target is null ? [0] : Name(target),
        .. hints.Select(hint => hint.GetAddressBytes()).SelectMany(bytes => (byte[])[.. U16(bytes.Length == 4 ? 4 : 6), .. U16(bytes.Length), .. bytes]),
    ]);

    public static byte[] AnswerWithAdditional(ReadOnlySpan<byte> query, byte[][] answers, params byte[][] additional)
    {
        byte[] message = [.. Answer(query, answers), .. additional.SelectMany(record => record)];
        U16(additional.Length).CopyTo(message, HeaderBytes - 2);
        return message;
    }

    public static byte[] Record(string? name, ushort type, uint ttl, byte[] data) =>
        [.. name is null ? [0xc0, HeaderBytes] : Name(name), .. U16(type), 0, 1, .. U16((int)(ttl >> 16)), .. U16((int)ttl), .. U16(data.Length), .. data];

    public static (string Name, bool IsV6) QuestionOf(ReadOnlySpan<byte> message)
    {
        var (labels, at) = (new List<string>(), HeaderBytes);
        for (; message[at] > 0; at += 1 + message[at])
            labels.Add(Encoding.Latin1.GetString(message.Slice(at + 1, message[at])));
        return (string.Join('.', labels), U16At(message, at + 1) == Aaaa);
    }

    public static List<IPAddress> AddressesOf(ReadOnlySpan<byte> answer)
    {
        var (addresses, at) = (new List<IPAddress>(), SkipName(answer, HeaderBytes) + 4);
        for (var left = U16At(answer, 6); left > 0; left--)
        {
            at = SkipName(answer, at);
            var data = answer.Slice(at + 10, U16At(answer, at + 8));
            if (U16At(answer, at) is A or Aaaa)
                addresses.Add(new IPAddress(data));
            at += 10 + data.Length;
        }

        return addresses;
    }

    public static bool IsTruncated(ReadOnlySpan<byte> answer) => (answer[2] & 2) != 0;

    /// <summary>A message as TCP carries it.</summary>
    public static byte[] Framed(byte[] message) => [.. U16(message.Length), .. message];

    /// <summary>A <c>|</c> stands for a dot inside a label.</summary>
    private static byte[] Name(string name) =>
        [.. name.Split('.').SelectMany(label => Encoding.Latin1.GetBytes(label.Replace('|', '.')).Prepend((byte)label.Length)), 0];

    private static int SkipName(ReadOnlySpan<byte> message, int at)
    {
        while (message[at] is > 0 and < 0xc0)
            at += 1 + message[at];
        return at + (message[at] == 0 ? 1 : 2);
    }

    private static byte[] U16(int value) => [(byte)(value >> 8), (byte)value];

    private static ushort U16At(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt16BigEndian(bytes[at..]);
}
