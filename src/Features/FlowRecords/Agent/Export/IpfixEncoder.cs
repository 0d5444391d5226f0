using System.Buffers.Binary;
using System.Text.Unicode;
using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Encodes flow records as IPFIX messages (RFC 7011), with one template for each address family.</summary>
/// <param name="domain">The observation domain.</param>
internal sealed class IpfixEncoder(uint domain)
{
    /// <summary>Fits IPv6's smallest MTU.</summary>
    public const int MaxMessageBytes = 1232;

    private const ushort Version = 10, TemplateSet = 2, TemplateV4 = 256, TemplateV6 = 257, Variable = 0xffff;
    private const int HeaderBytes = 16, SetHeaderBytes = 4;

    /// <summary>Enterprise numbers: the reverse direction of RFC 5103, and Antrea's elements for Kubernetes names, which collectors know.</summary>
    private const uint Reverse = 29305, Antrea = 56506;

    /// <summary>Values of forwardingStatus (RFC 7270).</summary>
    private const byte Forwarded = 64, DeniedByAcl = 129;

    /// <summary>So that the seven names of a record fit one message.</summary>
    private const int MaxNameBytes = 140;

    private static readonly Field[] s_v4 = Fields(isV6: false), s_v6 = Fields(isV6: true);

    private uint _sequence;

    /// <summary>A message with both templates, and then the records. Over UDP, a collector that has restarted needs the templates again.</summary>
    public IEnumerable<byte[]> Encode(IEnumerable<TrafficRecord> records, DateTimeOffset now)
    {
        yield return Message(TemplateSet, [.. Template(TemplateV4, s_v4), .. Template(TemplateV6, s_v6)], 0, now);
        foreach (var family in records.GroupBy(record => record.Flow.Source.Address.IsV6))
        {
            var (template, fields) = family.Key ? (TemplateV6, s_v6) : (TemplateV4, s_v4);
            var (body, count) = (new List<byte>(), 0u);
            foreach (var bytes in family.Select(record => fields.SelectMany(field => field.Value(record)).ToArray()))
            {
                if (HeaderBytes + SetHeaderBytes + body.Count + bytes.Length > MaxMessageBytes)
                {
                    yield return Message(template, body, count, now);
                    (body, count) = ([], 0);
                }
                body.AddRange(bytes);
                count++;
            }
            yield return Message(template, body, count, now);
        }
    }

    private static Field[] Fields(bool isV6) =>
    [
        Number(152, 8, r => r.First.ToUnixTimeMilliseconds()), // flowStartMilliseconds
        Number(153, 8, r => r.Last.ToUnixTimeMilliseconds()), // flowEndMilliseconds
        Address(isV6 ? 27 : 8, isV6, r => r.Flow.Source.Address), // sourceIPv6Address, sourceIPv4Address
        Address(isV6 ? 28 : 12, isV6, r => r.Flow.Target.Address), // destinationIPv6Address, destinationIPv4Address
        Number(4, 1, r => r.Flow.Protocol), // protocolIdentifier
        Number(7, 2, _ => 0), // sourceTransportPort
        Number(11, 2, r => r.Flow.Port), // destinationTransportPort
        Number(3, 8, r => r.Counts.Connections), // deltaFlowCount
        Number(2, 8, r => r.Counts.Packets), // packetDeltaCount
        Number(1, 8, r => r.Counts.Bytes), // octetDeltaCount
        Number(2, 8, r => r.Counts.ReplyPackets) with { Enterprise = Reverse },
        Number(1, 8, r => r.Counts.ReplyBytes) with { Enterprise = Reverse },
        Number(89, 1, r => r.Flow.Verdict == TrafficVerdict.Denied ? DeniedByAcl : Forwarded), // forwardingStatus
        Number(61, 1, r => r.Flow.Source.Node == r.Node ? 1 : 0), // flowDirection: 0 ingress, 1 egress
        Address(isV6 ? 281 : 225, isV6, r => r.Flow.OutboundSource ?? r.Flow.TranslatedSource), // postNATSourceIPv6Address, postNATSourceIPv4Address
        Name(100, r => r.Flow.Source.Namespace), // sourcePodNamespace
        Name(101, r => r.Flow.Source.Pod), // sourcePodName
        Name(102, r => r.Flow.Target.Namespace), // destinationPodNamespace
        Name(103, r => r.Flow.Target.Pod), // destinationPodName
        Name(104, r => r.Flow.Source.Node?.Value), // sourceNodeName
        Name(105, r => r.Flow.Target.Node?.Value), // destinationNodeName
        Name(109, r => r.Flow.Service?.Name), // destinationServicePortName
        Number(133, 8, r => r.Outcomes.Failed), // droppedPacketDeltaCount: one packet for each failed attempt or connection
    ];

    private static Field Number(int id, int length, Func<TrafficRecord, long> value) => new(id, length, record => BigEndian((ulong)value(record), length));

    private static Field Address(int id, bool isV6, Func<TrafficRecord, IpAddress?> value) =>
        new(id, isV6 ? 16 : 4, record => BigEndian(value(record)?.Bits ?? 0, isV6 ? 16 : 4));

    private static Field Name(int id, Func<TrafficRecord, string?> value) => new(id, Variable, record =>
    {
        var bytes = new byte[1 + MaxNameBytes];
        Utf8.FromUtf16(value(record), bytes.AsSpan(1), out _, out var length);
        bytes[0] = (byte)length;
        return bytes[..(1 + length)];
    }, Antrea);

    private static IEnumerable<byte> Template(ushort id, Field[] fields) =>
    [
        .. BigEndian(id, 2), .. BigEndian((uint)fields.Length, 2),
        .. fields.SelectMany(f => f.Enterprise == 0
            ? [.. BigEndian((uint)f.Id, 2), .. BigEndian((uint)f.Length, 2)]
            : (byte[])[.. BigEndian((uint)f.Id | 0x8000, 2), .. BigEndian((uint)f.Length, 2), .. BigEndian(f.Enterprise, 4)]),
    ];

    private byte[] Message(ushort set, List<byte> body, uint records, DateTimeOffset now)
    {
        byte[] message =
        [
            .. BigEndian(Version, 2), .. BigEndian((uint)(HeaderBytes + SetHeaderBytes + body.Count), 2), .. BigEndian((ulong)now.ToUnixTimeSeconds(), 4),
            .. BigEndian(_sequence, 4), .. BigEndian(domain, 4), .. BigEndian(set, 2), .. BigEndian((uint)(SetHeaderBytes + body.Count), 2), .. body,
        ];
        _sequence += records;
        return message;
    }

    private static byte[] BigEndian(UInt128 value, int length)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, value);
        return bytes[^length..].ToArray();
    }

    private sealed record Field(int Id, int Length, Func<TrafficRecord, byte[]> Value, uint Enterprise = 0);
}
