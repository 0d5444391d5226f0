using System.Globalization;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Specifies the packet to trace.</summary>
/// <param name="Port">The destination port; null for ICMP.</param>
/// <param name="IsEstablished">Whether the packet belongs to an established connection.</param>
public sealed record PacketQuery(PacketEndpoint Source, PacketEndpoint Target, PacketProtocol Protocol, ushort? Port, bool IsEstablished)
{
    /// <summary>As in <c>default/web-0 → 10.244.2.7, tcp port 80, the first packet of a connection</c>.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"{Source} → {Target}, {(Port is { } port ? $"{Protocol.ToString().ToLowerInvariant()} port {port}" : "ping")}, ")
        + (IsEstablished ? "in an established connection" : "the first packet of a connection");

    /// <summary>The first packet of a connection between two addresses.</summary>
    public static PacketQuery Between(IpAddress source, IpAddress target, PacketProtocol protocol, ushort? port) =>
        new(new PacketEndpoint(null, source), new PacketEndpoint(null, target), protocol, port, IsEstablished: false);
}

/// <summary>The protocols that can be traced, with their IANA protocol numbers.</summary>
public enum PacketProtocol : byte
{
    /// <summary>An echo request; over IPv6 an ICMPv6 one.</summary>
    Icmp = 1,
    Tcp = 6,
    Udp = 17,
    Sctp = 132,
}
