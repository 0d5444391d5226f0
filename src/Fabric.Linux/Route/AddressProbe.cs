using System.Buffers.Binary;
using System.Net;
using System.Net.NetworkInformation;
using Fabric.Linux.Sockets;

namespace Fabric.Linux.Route;

/// <summary>Asks a link whether other machines have addresses: by ARP probes (RFC 5227, 2.1.1) and duplicate address detection (RFC 4862, 5.4).</summary>
/// <remarks>A probe has no source address, so it changes no neighbor's cache. It needs the capability NET_RAW. Not thread-safe.</remarks>
public sealed class AddressProbe : IDisposable
{
    private const int FrameBytes = 128, BufferBytes = 1 << 20;
    private const int ArpSenderMac = 22, ArpSender = 28, AdvertisedTarget = 62;
    private const ushort LoadHalf = 0x28, LoadByte = 0x30, JumpIfEqual = 0x15, Return = 0x06;
    private const uint VlanId = 0xfff;

    /// <summary>Keeps ARP, and neighbor advertisements without extension headers.</summary>
    private static readonly BpfInstruction[] s_filter =
    [
        new(LoadHalf, 0, 0, 12), new(JumpIfEqual, 5, 0, Announcement.ArpEtherType), new(JumpIfEqual, 0, 5, Announcement.Inet6EtherType),
        new(LoadByte, 0, 0, 20), new(JumpIfEqual, 0, 3, Announcement.Icmp6Protocol),
        new(LoadByte, 0, 0, 54), new(JumpIfEqual, 0, 1, Announcement.NeighborAdvertisement),
        new(Return, 0, 0, FrameBytes), new(Return, 0, 0, 0),
    ];

    private readonly Link _link;
    private readonly PacketSocket _answers;
    private readonly AddressAnnouncer _sender;

    /// <summary>Starts to listen.</summary>
    /// <param name="link">An Ethernet device of the namespace.</param>
    /// <exception cref="SystemCallException">The link is gone, or the kernel refuses a socket.</exception>
    public AddressProbe(NetworkNamespace ns, Link link)
    {
        (_link, _sender) = (link, ns.Run(AddressAnnouncer.Open));
        try
        {
            _answers = PacketSocket.Open(ns, link.Index, s_filter, BufferBytes);
        }
        catch
        {
            _sender.Dispose();
            throw;
        }
    }

    /// <exception cref="SystemCallException">The link is down or gone.</exception>
    public void Send(IPAddress address) => _sender.Send(_link, Announcement.Probe(address, _link.Mac), address);

    /// <summary>The addresses that other machines have named as their own since the last call, in answers or otherwise. Does not wait.</summary>
    /// <exception cref="SystemCallException">The socket can't be read.</exception>
    public Dictionary<IPAddress, PhysicalAddress> ReadOwners()
    {
        var (owners, buffer) = (new Dictionary<IPAddress, PhysicalAddress>(), new byte[FrameBytes]);
        while (_answers.Receive(buffer) is { } frame)
        {
            var isOfOtherVlan = frame.VlanTag is { } tag && (tag & VlanId) != 0;
            if (!frame.IsOutgoing && !isOfOtherVlan && OwnerIn(buffer.AsSpan(0, frame.Bytes)) is var (address, mac))
                owners[address] = mac;
        }
        return owners;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _answers.Dispose();
        _sender.Dispose();
    }

    private static (IPAddress Address, PhysicalAddress Mac)? OwnerIn(ReadOnlySpan<byte> frame)
    {
        var isArp = BinaryPrimitives.ReadUInt16BigEndian(frame[12..]) == Announcement.ArpEtherType;
        var (macAt, addressAt, length) = isArp ? (ArpSenderMac, ArpSender, 4) : (6, AdvertisedTarget, 16);
        return frame.Length < addressAt + length ? null : (new IPAddress(frame.Slice(addressAt, length)), new PhysicalAddress(frame.Slice(macAt, 6).ToArray()));
    }
}
