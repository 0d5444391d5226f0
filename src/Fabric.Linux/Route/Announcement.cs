using System.Buffers.Binary;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Fabric.Linux.Route;

/// <summary>Builds the ARP and NDP frames that announce an address, or probe for it.</summary>
internal static class Announcement
{
    public const ushort ArpEtherType = 0x0806, Inet6EtherType = 0x86dd;
    public const byte Icmp6Protocol = 58, NeighborSolicitation = 135, NeighborAdvertisement = 136;

    /// <summary>An ARP announcement (RFC 5227, section 3) or an unsolicited neighbour advertisement (RFC 4861, 7.2.6).
    /// </summary>
    public static byte[] Frame(IPAddress address, PhysicalAddress mac) =>
        address.AddressFamily == AddressFamily.InterNetwork ? Arp(address, mac) : Advertisement(address, mac);

    /// <summary>A gratuitous ARP reply (RFC 5944, 4.6). Some neighbors ignore the request form.</summary>
    public static byte[] ArpReply(IPAddress address, PhysicalAddress mac)
    {
        var frame = Arp(address, mac);
        frame[21] = 2; // reply
        mac.GetAddressBytes().CopyTo(frame, 32);
        return frame;
    }

    /// <summary>An ARP probe (RFC 5227, 2.1.1), or the neighbor solicitation of duplicate address detection (RFC 4862, 5.4.2).</summary>
    public static byte[] Probe(IPAddress address, PhysicalAddress mac)
    {
        if (address.AddressFamily != AddressFamily.InterNetwork)
            return Solicitation(address, mac);
        var frame = Arp(address, mac);
        frame.AsSpan(28, 4).Clear(); // no sender address
        return frame;
    }

    private static byte[] Arp(IPAddress address, PhysicalAddress mac)
    {
        var frame = new byte[42];
        frame.AsSpan(0, 6).Fill(0xff);
        WriteEthernet(frame, mac, ArpEtherType);
        ReadOnlySpan<byte> fixedPart = [0, 1, 8, 0, 6, 4, 0, 1]; // Ethernet, IPv4, request
        fixedPart.CopyTo(frame.AsSpan(14));
        mac.GetAddressBytes().CopyTo(frame, 22);
        address.TryWriteBytes(frame.AsSpan(28), out _);
        address.TryWriteBytes(frame.AsSpan(38), out _);
        return frame;
    }

    private static byte[] Advertisement(IPAddress address, PhysicalAddress mac)
    {
        var icmp = new byte[32];
        icmp[0] = NeighborAdvertisement;
        icmp[4] = 0x20; // override
        address.TryWriteBytes(icmp.AsSpan(8), out _);
        icmp[24] = 2; // target link-layer address
        icmp[25] = 1; // in units of 8 bytes
        mac.GetAddressBytes().CopyTo(icmp, 26);
        return Multicast(mac, address, IPAddress.Parse("ff02::1").GetAddressBytes(), icmp);
    }

    private static byte[] Solicitation(IPAddress address, PhysicalAddress mac)
    {
        var icmp = new byte[24];
        icmp[0] = NeighborSolicitation;
        address.TryWriteBytes(icmp.AsSpan(8), out _);
        // The solicited-node group ends with the address's last three bytes (RFC 4291, 2.7.1).
        var group = IPAddress.Parse("ff02::1:ff00:0").GetAddressBytes();
        icmp.AsSpan(21).CopyTo(group.AsSpan(13));
        return Multicast(mac, IPAddress.IPv6Any, group, icmp);
    }

    private static byte[] Multicast(PhysicalAddress mac, IPAddress source, byte[] group, byte[] icmp)
    {
        var frame = new byte[54 + icmp.Length];
        frame[0] = frame[1] = 0x33; // and the group's last four bytes (RFC 2464, section 7)
        group.AsSpan(12).CopyTo(frame.AsSpan(2));
        WriteEthernet(frame, mac, Inet6EtherType);
        var ip = frame.AsSpan(14);
        ip[0] = 0x60;
        ip[5] = (byte)icmp.Length;
        ip[6] = Icmp6Protocol;
        ip[7] = 255; // hop limit; receivers reject any other
        source.TryWriteBytes(ip[8..], out _);
        group.CopyTo(ip[24..]);
        icmp.CopyTo(ip[40..]);
        BinaryPrimitives.WriteUInt16BigEndian(ip[42..], Checksum(ip[8..40], icmp));
        return frame;
    }

    /// <summary>The ICMPv6 checksum over the pseudo header (RFC 8200, section 8.1).</summary>
    private static ushort Checksum(ReadOnlySpan<byte> addresses, ReadOnlySpan<byte> payload)
    {
        var sum = (uint)payload.Length + Icmp6Protocol;
        for (var i = 0; i < addresses.Length; i += 2)
            sum += BinaryPrimitives.ReadUInt16BigEndian(addresses[i..]);
        for (var i = 0; i < payload.Length; i += 2)
            sum += BinaryPrimitives.ReadUInt16BigEndian(payload[i..]);
        while (sum > 0xffff)
            sum = (sum & 0xffff) + (sum >> 16);
        return (ushort)~sum;
    }

    private static void WriteEthernet(byte[] frame, PhysicalAddress mac, ushort etherType)
    {
        mac.GetAddressBytes().CopyTo(frame, 6);
        BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(12), etherType);
    }
}
