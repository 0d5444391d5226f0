using System.Net;
using Fabric.Messages;

namespace Fabric.Node.Tests.Capture;

/// <summary>Builds frames by hand. Checksums stay zero.</summary>
internal static class Frames
{
    public const byte Tcp = 6, Udp = 17, Sctp = 132;

    /// <summary>Stands for an application's data.</summary>
    public static byte[] Secret => [.. "hunter2-hunter2"u8];

    public static IpAddress Host(int number, bool isV6) => IpAddress.From(IPAddress.Parse(isV6 ? $"fd00::{number:x}" : $"10.0.0.{number}"));

    public static byte[] Ethernet(byte[] packet) => Ethernet(packet[0] >> 4 == 6 ? 0x86DD : 0x0800, packet);

    public static byte[] Ethernet(int type, byte[] payload) => [2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, .. Half(type), .. payload];

    public static byte[] Tagged(int vlan, byte[] frame) => [.. frame[..12], 0x81, 0x00, .. Half(vlan), .. frame[12..]];

    /// <param name="fragmentOffset">In units of eight bytes; null for a whole packet.</param>
    public static byte[] Ip(IpAddress from, IpAddress to, byte protocol, byte[] payload, int? fragmentOffset = null)
    {
        byte[] addresses = [.. from.ToIPAddress().GetAddressBytes(), .. to.ToIPAddress().GetAddressBytes()];
        if (!from.IsV6)
            return [0x45, 0, .. Half(20 + payload.Length), 0, 1, .. Half(fragmentOffset + 0x2000 ?? 0), 64, protocol, 0, 0, .. addresses, .. payload];
        if (fragmentOffset is { } offset)
            (payload, protocol) = ([protocol, 0, .. Half((offset << 3) | 1), 0, 0, 0, 1, .. payload], 44);
        return [0x60, 0, 0, 0, .. Half(payload.Length), protocol, 64, .. addresses, .. payload];
    }

    /// <summary>A transport header, followed by <see cref="Secret"/>. TCP has twelve bytes of options.</summary>
    public static byte[] Segment(byte protocol, int fromPort, int toPort) => protocol switch
    {
        Tcp => [.. Half(fromPort), .. Half(toPort), .. new byte[8], 0x80, 0x18, 1, 0, 0, 0, 0, 0, .. Enumerable.Repeat((byte)1, 12), .. Secret],
        Udp => [.. Half(fromPort), .. Half(toPort), .. Half(8 + Secret.Length), 0, 0, .. Secret],
        _ => [.. Half(fromPort), .. Half(toPort), .. new byte[8], 0, 3, 0, 19, .. Secret],
    };

    public static byte[] Packet(IpAddress from, IpAddress to, byte protocol, int toPort) => Ip(from, to, protocol, Segment(protocol, 40_000, toPort));

    public static byte[] Ping(IpAddress from, IpAddress to) => Ip(from, to, IcmpOf(from), [from.IsV6 ? (byte)128 : (byte)8, .. new byte[7], .. Secret]);

    public static byte[] TooBig(IpAddress router, IpAddress to, byte[] quoted) =>
        Ip(router, to, IcmpOf(to), [.. to.IsV6 ? (byte[])[2, 0] : [3, 4], 0, 0, 0, 0, 5, 0, .. quoted]);

    public static byte[] Tunnel(OverlayKind kind, IpAddress from, IpAddress to, byte[] frame) => kind switch
    {
        OverlayKind.Vxlan => Ip(from, to, Udp, [.. UdpHeader(8 + frame.Length), 8, 0, 0, 0, 0, 0, 1, 0, .. frame]),
        // With one option of eight bytes.
        OverlayKind.Geneve => Ip(from, to, Udp, [.. UdpHeader(16 + frame.Length), 2, 0, 0x65, 0x58, 0, 0, 1, 0, 1, 2, 3, 1, 0, 0, 0, 0, .. frame]),
        OverlayKind.Gre => Ip(from, to, 47, [0x20, 0, 0x65, 0x58, 0, 0, 0, 1, .. frame]),
    };

    private static byte[] UdpHeader(int payloadBytes) => [.. Half(50_000), .. Half(4789), .. Half(8 + payloadBytes), 0, 0];

    private static byte IcmpOf(IpAddress address) => address.IsV6 ? (byte)58 : (byte)1;

    private static byte[] Half(int value) => [(byte)(value >> 8), (byte)value];
}
