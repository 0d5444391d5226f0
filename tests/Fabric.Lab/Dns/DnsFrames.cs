using System.Net;

namespace Fabric.Lab;

/// <summary>Ethernet frames from port 53 of a resolver, without checksums.</summary>
public static class DnsFrames
{
    public const byte Fin = 1, Syn = 2, Rst = 4, Ack = 16;

    public static byte[] Udp(IPAddress resolver, byte[] message) => Ip(resolver, 17, [0, 53, 0x80, 0, .. U16(8 + message.Length), 0, 0, .. message]);

    public static byte[] Tcp(IPAddress resolver, uint sequence, byte flags, byte[] data, int podPort = 0x8000) =>
        Ip(resolver, 6, [0, 53, .. U16(podPort), .. U16((int)(sequence >> 16)), .. U16((int)sequence), 0, 0, 0, 0, 0x50, flags, 0, 0, 0, 0, 0, 0, .. data]);

    private static byte[] Ip(IPAddress resolver, byte protocol, byte[] payload) => resolver.GetAddressBytes() is { Length: 4 } source
        ? [.. new byte[12], 8, 0, 0x45, 0, .. U16(20 + payload.Length), 0, 7, 0, 0, 64, protocol, 0, 0, .. source, .. new byte[4], .. payload]
        : [.. new byte[12], 0x86, 0xdd, 0x60, 0, 0, 0, .. U16(payload.Length), protocol, 64, .. resolver.GetAddressBytes(), .. new byte[16], .. payload];

    private static byte[] U16(int value) => [(byte)(value >> 8), (byte)value];
}
