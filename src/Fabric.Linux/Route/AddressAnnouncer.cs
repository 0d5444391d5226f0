using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Interop;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Linux.Route;

/// <summary>Sends gratuitous ARP and unsolicited neighbor advertisements (RFC 5227, section 3; RFC 4861, 7.2.6).</summary>
/// <remarks>Bound to the namespace in which it was opened, and needs the capability NET_RAW. Thread-safe.</remarks>
public sealed class AddressAnnouncer : IDisposable
{
    private readonly SafeFileHandle _socket;

    private AddressAnnouncer(SafeFileHandle socket) => _socket = socket;

    /// <summary>Opens a socket in the calling thread's namespace.</summary>
    /// <exception cref="SystemCallException">The kernel refuses the socket.</exception>
    // Protocol 0: the socket sends and never receives.
    public static AddressAnnouncer Open() =>
        new(Libc.ToSafeHandle(Libc.Socket(Libc.AfPacket, Libc.SockRaw | Libc.SockCloexec, 0), "open packet socket"));

    /// <summary>Sends one ARP or neighbour announcement. Returns when the kernel has it.</summary>
    /// <param name="link">An Ethernet device; the frame names its MAC.</param>
    /// <param name="address">An address of the link.</param>
    /// <param name="alsoAsReply">Whether to send the gratuitous ARP as a reply too.</param>
    /// <exception cref="SystemCallException">The link is down or gone.</exception>
    public void Announce(Link link, IPAddress address, bool alsoAsReply = false)
    {
        Send(link, Announcement.Frame(address, link.Mac), address);
        if (alsoAsReply && address.AddressFamily == AddressFamily.InterNetwork)
            Send(link, Announcement.ArpReply(address, link.Mac), address);
    }

    internal unsafe void Send(Link link, byte[] frame, IPAddress address)
    {
        var etherType = address.AddressFamily == AddressFamily.InterNetwork
            ? Announcement.ArpEtherType
            : Announcement.Inet6EtherType;
        var target = new Libc.PacketAddress
        {
            Family = Libc.AfPacket,
            Protocol = BinaryPrimitives.ReverseEndianness(etherType),
            Index = link.Index,
            AddressLength = 6,
        };
        fixed (byte* data = frame)
        {
            if (Libc.SendTo(_socket, data, (nuint)frame.Length, 0, &target, (uint)sizeof(Libc.PacketAddress)) < 0)
                throw SystemCallException.FromLastError($"announce {address} on {link.Name}");
        }
    }

    /// <summary>Closes the socket in the background.</summary>
    // The kernel waits for a grace period when a packet socket closes (packet_release, synchronize_net): about 10 ms that no caller need wait for.
    public void Dispose() => ThreadPool.UnsafeQueueUserWorkItem(static closing => closing.Dispose(), _socket, preferLocal: false);
}
