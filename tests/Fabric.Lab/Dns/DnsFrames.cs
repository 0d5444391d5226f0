using System.Net;

namespace Fabric.Lab;

/// <summary>Ethernet frames from and to port 53 of a resolver, without checksums.</summary>
public static class DnsFrames
{
    public const byte Fin = 1, Syn = 2, Rst = 4, Ack = 16;

    public static byte[] Udp(IPAddress resolver, byte[] message) => Ip(resolver, 17, [0, 53, 0x80, 0, .. U16(8 + message.Length), 0, 0, .. message]);

    public static byte[] Tcp(IPAddress resolver, uint sequence, byte flags, byte[] data, int podPort = 0x8000, uint acknowledgment = 0) =>
        Ip(resolver, 6, [0, 53, .. U16(podPort), .. AfterPorts(sequence, acknowledgment, flags), .. data]);

    public static byte[] TcpFromPod(IPAddress resolver, uint sequence, uint acknowledgment, byte flags, params byte[] data) =>
        Ip(resolver, 6, [0x80, 0, 0, 53, .. AfterPorts(sequence, acknowledgment, flags), .. data], isFromPod: true);

    private static byte[] AfterPorts(uint sequence, uint acknowledgment, byte flags) =>
        [.. U32(sequence), .. U32(acknowledgment), 0x50, flags, 0, 0, 0, 0, 0, 0];

    private static byte[] Ip(IPAddress resolver, byte protocol, byte[] payload, bool isFromPod = false)
    {
        var address = resolver.GetAddressBytes();
        byte[] addresses = isFromPod ? [.. new byte[address.Length], .. address] : [.. address, .. new byte[address.Length]];
        return address.Length == 4
            ? [.. new byte[12], 8, 0, 0x45, 0, .. U16(20 + payload.Length), 0, 7, 0, 0, 64, protocol, 0, 0, .. addresses, .. payload]
            : [.. new byte[12], 0x86, 0xdd, 0x60, 0, 0, 0, .. U16(payload.Length), protocol, 64, .. addresses, .. payload];
    }

    private static byte[] U32(uint value) => [.. U16((int)(value >> 16)), .. U16((int)value)];

    private static byte[] U16(int value) => [(byte)(value >> 8), (byte)value];
}
