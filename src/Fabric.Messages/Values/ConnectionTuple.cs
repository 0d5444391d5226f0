using System.Globalization;

namespace Fabric.Messages;

/// <summary>A connection as policies see it: its original addresses and port.</summary>
/// <param name="Protocol">The IP protocol's number.</param>
/// <param name="Port">The destination's port; 0 for a protocol without ports.</param>
public readonly record struct ConnectionTuple(IpAddress Source, IpAddress Target, byte Protocol, ushort Port)
{
    /// <summary>The requested protocol and port: <c>tcp/5432</c>, or <c>icmp</c>.</summary>
    public string Service => Protocol switch
    {
        1 => "icmp",
        58 => "icmpv6",
        PortRange.Tcp or PortRange.Udp or PortRange.Sctp => new PortRange(Protocol, Port).ToString(),
        _ => string.Create(CultureInfo.InvariantCulture, $"protocol {Protocol}"),
    };
}
