using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Linux.Sockets;

/// <summary>Receives copies of the frames that one interface sends and receives (packet(7)).</summary>
/// <remarks>It needs the capability NET_RAW, and keeps its network namespace alive until it is disposed. Not thread-safe.</remarks>
public sealed unsafe class PacketSocket : IDisposable
{
    // linux/if_packet.h and asm-generic/socket.h
    private const int SolPacket = 263, PacketStatistics = 6, PacketAuxiliaryData = 8, SoTimestampNs = 35;
    private const byte PacketOutgoing = 4;
    private const uint VlanValid = 0x10, VlanProtocolValid = 0x40;
    private const ushort AllProtocols = 3, Dot1Q = 0x8100;
    private const short PollIn = 1;
    private const int ControlHeaderBytes = 16, ControlBytes = 128;

    private readonly SafeFileHandle _socket;
    private long _dropped;

    private PacketSocket(SafeFileHandle socket) => _socket = socket;

    /// <summary>Starts to receive on an interface.</summary>
    /// <param name="filter">See <see cref="SetFilter"/>. No frame is queued before it is in place.</param>
    /// <param name="bufferBytes">The size of the kernel's queue, which the kernel doubles. It needs the capability NET_ADMIN to exceed rmem_max.</param>
    /// <exception cref="SystemCallException">The interface is gone, or the kernel refuses the socket or the filter.</exception>
    public static PacketSocket Open(NetworkNamespace ns, int interfaceIndex, ReadOnlySpan<BpfInstruction> filter, int bufferBytes)
    {
        // With protocol 0, the socket receives nothing until it is bound.
        var socket = new PacketSocket(ns.Run(() => Libc.ToSafeHandle(Libc.Socket(Libc.AfPacket, Libc.SockRaw | Libc.SockCloexec, 0), "open packet socket")));
        try
        {
            socket.SetFilter(filter);
            if (!socket.TrySet(Libc.SolSocket, Libc.SoForceReceiveBuffer, bufferBytes))
                socket.TrySet(Libc.SolSocket, Libc.SoReceiveBuffer, bufferBytes);
            if (!socket.TrySet(Libc.SolSocket, SoTimestampNs, 1) || !socket.TrySet(SolPacket, PacketAuxiliaryData, 1))
                throw SystemCallException.FromLastError("configure packet socket");
            var address = new Libc.PacketAddress
            {
                Family = Libc.AfPacket, Protocol = BinaryPrimitives.ReverseEndianness(AllProtocols), Index = interfaceIndex,
            };
            return Libc.Bind(socket._socket, &address, (uint)sizeof(Libc.PacketAddress)) < 0
                ? throw SystemCallException.FromLastError($"bind packet socket to interface {interfaceIndex} of {ns}")
                : socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Blocks until one of the sockets has a frame, or the time has passed.</summary>
    /// <returns>The positions of the sockets to read.</returns>
    public static List<int> Wait(IReadOnlyList<PacketSocket> sockets, TimeSpan timeout)
    {
        Libc.PollDescriptor[] descriptors =
            [.. sockets.Select(socket => new Libc.PollDescriptor { Descriptor = (int)socket._socket.DangerousGetHandle(), Events = PollIn })];
        fixed (Libc.PollDescriptor* first = descriptors)
        {
            if (Libc.Poll(first, (nuint)descriptors.Length, (int)timeout.TotalMilliseconds) < 0 && Marshal.GetLastPInvokeError() != Errno.Interrupted)
                throw SystemCallException.FromLastError("wait for packets");
        }
        return [.. Enumerable.Range(0, descriptors.Length).Where(index => descriptors[index].ReturnedEvents != 0)];
    }

    /// <summary>Replaces the classic BPF program whose result is the number of bytes to keep of a frame. With 0, the frame is not queued.</summary>
    /// <exception cref="SystemCallException">The kernel refuses the program.</exception>
    public void SetFilter(ReadOnlySpan<BpfInstruction> filter) => SocketFilter.Attach(_socket, filter, "filter a packet socket");

    /// <summary>Takes the next frame from the queue, without waiting.</summary>
    /// <returns>Null if there is none.</returns>
    /// <exception cref="SystemCallException">The socket can't be read.</exception>
    public ReceivedFrame? Receive(Span<byte> buffer)
    {
        var control = stackalloc byte[ControlBytes];
        Libc.PacketAddress address;
        fixed (byte* data = buffer)
        {
            var vector = new Libc.IoVector { Base = data, Length = (nuint)buffer.Length };
            while (true)
            {
                var message = new Libc.MessageHeader
                {
                    Name = &address, NameLength = (uint)sizeof(Libc.PacketAddress), Vectors = &vector, VectorCount = 1,
                    Control = control, ControlLength = ControlBytes,
                };
                if (Libc.ReceiveMessage(_socket, &message, Libc.MsgDontWait) is >= 0 and var length)
                {
                    var frame = new ReceivedFrame((int)length, (int)length, 0, address.PacketType == PacketOutgoing, null);
                    return WithControlMessages(frame, new ReadOnlySpan<byte>(control, (int)message.ControlLength));
                }
                var errno = Marshal.GetLastPInvokeError();
                if (errno == Errno.Again)
                    return null;
                // ENETDOWN is reported once when the interface goes down, before the frames that are still queued.
                if (errno is not (Errno.Interrupted or Errno.NetworkDown))
                    throw new SystemCallException("receive from packet socket", errno);
            }
        }
    }

    /// <summary>The number of frames so far that passed the filter, but did not fit into the queue.</summary>
    /// <exception cref="SystemCallException">The kernel does not tell.</exception>
    public long ReadDropped()
    {
        // struct tpacket_stats has the packets and the drops. Reading resets both.
        var counters = stackalloc uint[2];
        var length = 2u * sizeof(uint);
        if (Libc.GetSocketOption(_socket, SolPacket, PacketStatistics, counters, &length) < 0)
            throw SystemCallException.FromLastError("read the statistics of a packet socket");
        return _dropped += counters[1];
    }

    /// <summary>Closes the socket in the background, because the kernel waits for a grace period of about 10 ms.</summary>
    public void Dispose() => ThreadPool.UnsafeQueueUserWorkItem(static closing => closing.Dispose(), _socket, preferLocal: false);

    private static ReceivedFrame WithControlMessages(ReceivedFrame frame, ReadOnlySpan<byte> control)
    {
        while (control.Length >= ControlHeaderBytes)
        {
            var length = Math.Clamp((int)MemoryMarshal.Read<ulong>(control), ControlHeaderBytes, control.Length);
            var (level, type) = (MemoryMarshal.Read<int>(control[8..]), MemoryMarshal.Read<int>(control[12..]));
            var data = control[ControlHeaderBytes..length];
            if ((level, type) == (Libc.SolSocket, SoTimestampNs))
            {
                frame = frame with { UnixNanoseconds = (MemoryMarshal.Read<long>(data) * 1_000_000_000) + MemoryMarshal.Read<long>(data[8..]) };
            }
            else if ((level, type) == (SolPacket, PacketAuxiliaryData))
            {
                var auxiliary = MemoryMarshal.Read<AuxiliaryData>(data);
                var vlanProtocol = (auxiliary.Status & VlanProtocolValid) != 0 ? auxiliary.VlanProtocol : Dot1Q;
                var vlanTag = (auxiliary.Status & VlanValid) != 0 ? ((uint)vlanProtocol << 16) | auxiliary.VlanControl : (uint?)null;
                frame = frame with { OriginalBytes = (int)auxiliary.Length, VlanTag = vlanTag };
            }
            control = control[Math.Min(control.Length, (length + 7) & ~7)..];
        }
        return frame;
    }

    private bool TrySet(int level, int name, int value) => Libc.SetSocketOption(_socket, level, name, &value, sizeof(int)) == 0;

    /// <summary>The needed fields of <c>struct tpacket_auxdata</c> (packet(7)).</summary>
    [StructLayout(LayoutKind.Explicit, Size = 20)]
    private struct AuxiliaryData
    {
        [FieldOffset(0)] public uint Status;
        [FieldOffset(4)] public uint Length;
        [FieldOffset(16)] public ushort VlanControl;
        [FieldOffset(18)] public ushort VlanProtocol;
    }
}

/// <summary>What the kernel says about a frame of a <see cref="PacketSocket"/>.</summary>
/// <param name="Bytes">How much of it is in the buffer.</param>
/// <param name="OriginalBytes">Its length before it was truncated.</param>
/// <param name="VlanTag">The four bytes of a VLAN tag that the kernel keeps apart from the frame; null if there is none.</param>
public readonly record struct ReceivedFrame(int Bytes, int OriginalBytes, long UnixNanoseconds, bool IsOutgoing, uint? VlanTag);
