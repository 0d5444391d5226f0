using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;
using Fabric.Linux.Sockets;

namespace Fabric.Linux.Conntrack;

/// <summary>A subscription to the new and the destroyed connections of a namespace, in all zones. One reader at a time.</summary>
/// <remarks>Events wait in the socket's buffer until they are read in a batch, so that no event wakes a thread.</remarks>
public sealed class ConntrackEvents : IDisposable
{
    private const uint NewGroup = 1, DestroyGroup = 3; // linux/netfilter/nfnetlink.h
    private const int MemoryInfo = 55; // asm-generic/socket.h

    /// <summary>Holds about 60,000 waiting events.</summary>
    private const int BufferBytes = 32 << 20;

    /// <summary>Each event is a datagram of a few hundred bytes. A system call for each would cost more than parsing it.</summary>
    private const int EventsPerCall = 32, MaxEventBytes = 4096;

    private readonly NetlinkSocket _socket;
    private readonly byte[] _buffer = new byte[EventsPerCall * MaxEventBytes];

    private ConntrackEvents(NetlinkSocket socket) => _socket = socket;

    /// <summary>How many events the full buffer has dropped so far. It wraps around.</summary>
    public unsafe uint Dropped
    {
        get
        {
            const int Values = 9, Drops = 8; // SK_MEMINFO_VARS, SK_MEMINFO_DROPS
            var info = stackalloc uint[Values];
            var length = (uint)(Values * sizeof(uint));
            return Libc.GetSocketOption(_socket.Handle, Libc.SolSocket, MemoryInfo, info, &length) < 0
                ? throw SystemCallException.FromLastError("count dropped conntrack events") : info[Drops];
        }
    }

    /// <summary>Subscribes in the namespace of this thread.</summary>
    /// <exception cref="SystemCallException">The kernel refuses, for example without CAP_NET_ADMIN.</exception>
    public static ConntrackEvents Open()
    {
        var socket = NetlinkSocket.Open(NetlinkSocket.NetfilterFamily, NewGroup, DestroyGroup);
        socket.SetEventBuffer(BufferBytes);
        return new ConntrackEvents(socket);
    }

    /// <summary>Makes the kernel deliver a random sample of the events.</summary>
    /// <param name="oneIn">A power of two; 1 delivers all.</param>
    /// <exception cref="SystemCallException">The kernel refuses the filter.</exception>
    public void Sample(uint oneIn)
    {
        if (!uint.IsPow2(oneIn))
            throw new ArgumentOutOfRangeException(nameof(oneIn), oneIn, "must be a power of two");
        // Classic BPF (linux/filter.h): load a random number, mask it, and accept the message if that gives 0.
        ReadOnlySpan<BpfInstruction> program =
            [new(0x20, 0, 0, 0xffff_f038), new(0x54, 0, 0, oneIn - 1), new(0x15, 0, 1, 0), new(0x06, 0, 0, uint.MaxValue), new(0x06, 0, 0, 0)];
        SocketFilter.Attach(_socket.Handle, program, "sample conntrack events");
    }

    /// <summary>Reads the waiting events, and does not wait for more.</summary>
    /// <param name="max">Ends the call even if events arrive as fast as they are read.</param>
    /// <returns>The number of events.</returns>
    /// <exception cref="NetlinkException">The socket can't be read.</exception>
    public int Read(Action<ConntrackReport> created, Action<ConntrackReport> destroyed, int max)
    {
        ArgumentNullException.ThrowIfNull(created);
        ArgumentNullException.ThrowIfNull(destroyed);
        Span<int> lengths = stackalloc int[EventsPerCall];
        var count = 0;
        while (count < max)
        {
            var batchSize = Math.Min(EventsPerCall, max - count);
            var received = _socket.ReceivePending(_buffer.AsSpan(0, batchSize * MaxEventBytes), lengths[..batchSize], "read conntrack events");
            for (var i = 0; i < received; i++)
            {
                var messages = new NetlinkMessages(_buffer.AsSpan(i * MaxEventBytes, lengths[i]));
                while (messages.Next())
                {
                    if (ConntrackMessage.Read(messages.Body) is { } report)
                        (messages.Type == ConntrackMessage.Delete ? destroyed : created)(report);
                }
            }
            count += received;
            if (received < batchSize)
                break;
        }
        return count;
    }

    /// <summary>Ends the subscription.</summary>
    public void Dispose() => _socket.Dispose();
}
