using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;

namespace Fabric.Linux.WireGuard;

/// <summary>The wire form of WireGuard's generic netlink family (linux/wireguard.h).</summary>
internal static class WireGuardMessage
{
    public const byte GetDevice = 0, SetDevice = 1;

    public const ushort DevicePrivateKey = 3;

    private const ushort DeviceIndex = 1, DevicePublicKey = 4, DeviceListenPort = 6, DevicePeers = 8;
    private const ushort PeerKey = 1, PeerFlags = 3, PeerEndpoint = 4, PeerKeepalive = 5, PeerHandshake = 6, PeerReceived = 7, PeerSent = 8, PeerAllowedIps = 9;
    private const ushort IpFamily = 1, IpAddress = 2, IpPrefixLength = 3;
    private const uint RemovePeer = 1, ReplaceAllowedIps = 2;
    private const int SocketAddressV4Bytes = 16, SocketAddressV6Bytes = 28;

    public static void WriteHeader(NetlinkWriter writer, byte command, int linkIndex)
    {
        GenericNetlink.WriteHeader(writer, command);
        writer.U32(DeviceIndex, (uint)linkIndex);
    }

    public static void WriteListenPort(NetlinkWriter writer, int port) => U16(writer, DeviceListenPort, port);

    public static void WritePeer(NetlinkWriter writer, WireGuardPeerChange change)
    {
        var (peers, peer) = (writer.BeginNest(DevicePeers), writer.BeginNest(0));
        writer.Attribute(PeerKey, change.PublicKey.AsSpan());
        writer.U32(PeerFlags, change.Removes ? RemovePeer : change.AllowedIps is null ? 0 : ReplaceAllowedIps);
        if (change.Endpoint?.Serialize() is { } endpoint)
            writer.Attribute(PeerEndpoint, endpoint.Buffer.Span[..endpoint.Size]);
        if (change.KeepaliveSeconds is { } seconds)
            U16(writer, PeerKeepalive, seconds);
        if (change.AllowedIps is { } allowed)
            WriteAllowedIps(writer, allowed);
        writer.EndNest(peer);
        writer.EndNest(peers);
    }

    /// <summary>Decodes one message of a dump. Only the first has the device's own attributes.</summary>
    public static WireGuardDevice Parse(ReadOnlySpan<byte> body)
    {
        var device = new WireGuardDevice([], 0, []);
        var attributes = NetlinkAttributes.AfterHeader(body, GenericNetlink.HeaderLength);
        while (attributes.Next())
        {
            device = attributes.Type switch
            {
                DevicePublicKey => device with { PublicKey = [.. attributes.Value] },
                DeviceListenPort => device with { ListenPort = Read<ushort>(attributes.Value) },
                DevicePeers => device with { Peers = ParsePeers(attributes.Nested()) },
                _ => device,
            };
        }
        return device;
    }

    /// <summary>Joins the messages of a dump. A peer whose allowed IPs don't fit into one message continues in the next.</summary>
    public static WireGuardDevice Join(IReadOnlyList<WireGuardDevice> parts)
    {
        var peers = new List<WireGuardPeer>();
        foreach (var peer in parts.SelectMany(part => part.Peers))
        {
            if (peers is [.., var last] && last.PublicKey.SequenceEqual(peer.PublicKey))
                peers[^1] = last with { AllowedIps = last.AllowedIps.AddRange(peer.AllowedIps) };
            else
                peers.Add(peer);
        }
        return parts[0] with { Peers = [.. peers] };
    }

    public static T Read<T>(ReadOnlySpan<byte> value)
        where T : unmanaged => MemoryMarshal.TryRead(value, out T number) ? number : default;

    private static void WriteAllowedIps(NetlinkWriter writer, ImmutableArray<IPNetwork> allowed)
    {
        var list = writer.BeginNest(PeerAllowedIps);
        foreach (var network in allowed)
        {
            var entry = writer.BeginNest(0);
            U16(writer, IpFamily, AddressMessage.FamilyOf(network.BaseAddress));
            writer.Address(IpAddress, network.BaseAddress);
            writer.U8(IpPrefixLength, (byte)network.PrefixLength);
            writer.EndNest(entry);
        }
        writer.EndNest(list);
    }

    private static ImmutableArray<WireGuardPeer> ParsePeers(NetlinkAttributes list)
    {
        var peers = ImmutableArray.CreateBuilder<WireGuardPeer>();
        while (list.Next())
            peers.Add(ParsePeer(list.Nested()));
        return peers.ToImmutable();
    }

    private static WireGuardPeer ParsePeer(NetlinkAttributes attributes)
    {
        var peer = new WireGuardPeer([], null, [], 0, null, 0, 0);
        while (attributes.Next())
        {
            var value = attributes.Value;
            peer = attributes.Type switch
            {
                PeerKey => peer with { PublicKey = [.. value] },
                PeerEndpoint => peer with { Endpoint = ParseEndpoint(value) },
                PeerKeepalive => peer with { KeepaliveSeconds = Read<ushort>(value) },
                PeerHandshake when Read<TimeSpec>(value) is { Seconds: > 0 and < uint.MaxValue } at =>
                    peer with { LastHandshake = DateTimeOffset.FromUnixTimeSeconds(at.Seconds).AddTicks((uint)at.Nanoseconds / TimeSpan.NanosecondsPerTick) },
                PeerReceived => peer with { ReceivedBytes = Read<long>(value) },
                PeerSent => peer with { SentBytes = Read<long>(value) },
                PeerAllowedIps => peer with { AllowedIps = ParseAllowedIps(attributes.Nested()) },
                _ => peer,
            };
        }
        return peer;
    }

    private static IPEndPoint? ParseEndpoint(ReadOnlySpan<byte> value) => value.Length switch
    {
        SocketAddressV4Bytes => new IPEndPoint(new IPAddress(value[4..8]), value[2] << 8 | value[3]),
        SocketAddressV6Bytes => new IPEndPoint(new IPAddress(value[8..24]), value[2] << 8 | value[3]),
        _ => null,
    };

    private static ImmutableArray<IPNetwork> ParseAllowedIps(NetlinkAttributes list)
    {
        var networks = ImmutableArray.CreateBuilder<IPNetwork>();
        while (list.Next())
        {
            var attributes = list.Nested();
            (IPAddress? address, var length) = (null, 0);
            while (attributes.Next())
            {
                address = attributes.Type == IpAddress ? attributes.Address() : address;
                length = attributes.Type == IpPrefixLength ? Read<byte>(attributes.Value) : length;
            }
            if (address is not null && length <= (address.AddressFamily == AddressFamily.InterNetworkV6 ? 128 : 32))
                networks.Add(RouteMessage.IPNetworkOf(address, length));
        }
        return networks.ToImmutable();
    }

    private static void U16(NetlinkWriter writer, ushort type, int value) => writer.Attribute(type, BitConverter.GetBytes((ushort)value));

    /// <summary><c>struct __kernel_timespec</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
