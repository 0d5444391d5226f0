using System.Globalization;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A connection as policies see it: its original addresses and port.</summary>
/// <param name="Protocol">The IP protocol's number.</param>
/// <param name="Port">The destination's port; 0 for a protocol without ports.</param>
public readonly record struct ConnectionTuple(IpAddress Source, IpAddress Target, byte Protocol, ushort Port)
{
    /// <summary>The type of an ICMP or ICMPv6 request; null for an echo request, and for other protocols.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public byte? IcmpType { get; init; }

    [JsonIgnore]
    public bool IsIcmp => Protocol is PortRange.Icmp or PortRange.Icmpv6;

    /// <summary>The number that a rule's <see cref="PortRange"/> must contain.</summary>
    [JsonIgnore]
    public ushort PortOrType => IsIcmp ? IcmpType ?? EchoRequest : Port;

    private byte EchoRequest => Protocol == PortRange.Icmp ? (byte)8 : (byte)128;

    /// <summary>The requested protocol and port: <c>tcp/5432</c>, <c>icmp</c> for a ping, or <c>icmp/13</c>.</summary>
    public string Service => Protocol switch
    {
        _ when IsIcmp => (IcmpType is { } type ? new PortRange(Protocol, type) : PortRange.All(Protocol)).ToString(),
        PortRange.Tcp or PortRange.Udp or PortRange.Sctp => new PortRange(Protocol, Port).ToString(),
        _ => string.Create(CultureInfo.InvariantCulture, $"protocol {Protocol}"),
    };

    /// <summary>Sets the port, or for ICMP the type.</summary>
    public ConnectionTuple WithPortOrType(ushort number) =>
        IsIcmp ? this with { IcmpType = number == EchoRequest ? null : (byte)number } : this with { Port = number };
}
