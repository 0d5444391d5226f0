using System.Globalization;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Which packet is asked about.</summary>
/// <param name="Port">The destination port; null for ICMP.</param>
/// <param name="IsEstablished">Whether it belongs to a connection that has been answered before.</param>
public sealed record PacketQuestion(PacketEnd Source, PacketEnd Target, PacketProtocol Protocol, ushort? Port, bool IsEstablished)
{
    /// <summary>As in <c>default/web-0 → 10.244.2.7, tcp port 80, the first packet of a connection</c>.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"{Source} → {Target}, {(Port is { } port ? $"{Protocol.ToString().ToLowerInvariant()} port {port}" : "ping")}, ")
        + (IsEstablished ? "in an established connection" : "the first packet of a connection");

    /// <summary>The first packet of a connection between two addresses.</summary>
    public static PacketQuestion Between(IpAddress source, IpAddress target, PacketProtocol protocol, ushort? port) =>
        new(new PacketEnd(null, source), new PacketEnd(null, target), protocol, port, IsEstablished: false);
}

/// <summary>Protocols that can be asked about; the values are those of the IPv4 header (IANA, protocol numbers).</summary>
public enum PacketProtocol : byte
{
    /// <summary>An echo request; over IPv6 an ICMPv6 one.</summary>
    Icmp = 1,
    Tcp = 6,
    Udp = 17,
    Sctp = 132,
}
