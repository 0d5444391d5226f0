using System.Globalization;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>Destination ports of one protocol, written as <c>tcp</c> (all ports), <c>tcp/80</c> or <c>udp/8000-8010</c>.</summary>
/// <remarks>For ICMP and ICMPv6, the numbers are message types: <c>icmp/8</c>.</remarks>
/// <param name="Protocol">The IP protocol: one of the constants.</param>
/// <param name="First">0 with <paramref name="Last"/> 65535: every port.</param>
[JsonConverter(typeof(ParsableJsonConverter<PortRange>))]
public readonly record struct PortRange(byte Protocol, ushort First, ushort Last) : IComparable<PortRange>, ITextValue<PortRange>
{
    public const byte Tcp = 6;
    public const byte Udp = 17;
    public const byte Sctp = 132;
    public const byte Icmp = 1;
    public const byte Icmpv6 = 58;

    public PortRange(byte protocol, ushort port)
        : this(protocol, port, port)
    {
    }

    /// <summary>Every port of a protocol.</summary>
    public static PortRange All(byte protocol) => new(protocol, 0, ushort.MaxValue);

    public bool IsAll => First == 0 && Last == ushort.MaxValue;

    public bool IsIcmp => Protocol is Icmp or Icmpv6;

    public bool Contains(byte protocol, ushort port) => protocol == Protocol && port >= First && port <= Last;

    public bool Contains(ConnectionTuple connection) => Contains(connection.Protocol, connection.PortOrType);

    public static PortRange Parse(ReadOnlySpan<char> s, IFormatProvider? provider = null) =>
        TryParse(s, provider, out var result) ? result : throw new FormatException($"'{s}' is not PROTOCOL, PROTOCOL/PORT or PROTOCOL/FIRST-LAST");

    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out PortRange result)
    {
        result = default;
        var slash = s.IndexOf('/');
        byte protocol = (slash < 0 ? s : s[..slash]) switch
        {
            "tcp" => Tcp,
            "udp" => Udp,
            "sctp" => Sctp,
            "icmp" => Icmp,
            "icmpv6" => Icmpv6,
            _ => 0,
        };
        if (protocol == 0)
            return false;
        if (slash < 0)
        {
            result = All(protocol);
            return true;
        }
        var ports = s[(slash + 1)..];
        var dash = ports.IndexOf('-');
        if (!TryParsePort(dash < 0 ? ports : ports[..dash], out var first)
            || !TryParsePort(dash < 0 ? ports : ports[(dash + 1)..], out var last) || last < first)
            return false;
        result = new PortRange(protocol, first, last);
        return true;
    }

    public int CompareTo(PortRange other) => (Protocol, First, Last).CompareTo((other.Protocol, other.First, other.Last));

    public override string ToString()
    {
        var protocol = Protocol switch
        {
            Tcp => "tcp",
            Udp => "udp",
            Sctp => "sctp",
            Icmp => "icmp",
            Icmpv6 => "icmpv6",
            var other => other.ToString(CultureInfo.InvariantCulture),
        };
        return IsAll ? protocol
            : First == Last ? string.Create(CultureInfo.InvariantCulture, $"{protocol}/{First}")
            : string.Create(CultureInfo.InvariantCulture, $"{protocol}/{First}-{Last}");
    }

    private static bool TryParsePort(ReadOnlySpan<char> text, out ushort port) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port);
}
