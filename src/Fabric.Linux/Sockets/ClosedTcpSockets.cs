using System.Buffers;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Sockets;

/// <summary>A subscription to the TCP sockets that a namespace destroys, with their final statistics. It keeps the namespace alive. Not thread-safe.</summary>
/// <remarks>While any namespace has a subscriber, the kernel queues work for each socket that is destroyed on the whole machine.</remarks>
public sealed class ClosedTcpSockets : IDisposable
{
    private const uint V4Group = 1, V6Group = 3; // linux/sock_diag.h

    /// <summary>Holds about 1,500 waiting events. Further ones are dropped.</summary>
    private const int BufferBytes = 1 << 20;

    private const int EventsPerCall = 16, MaxEventBytes = 1024;

    private readonly NetlinkSocket _socket;

    private ClosedTcpSockets(NetlinkSocket socket) => _socket = socket;

    /// <summary>Whether the kernel sends events. It is false at first.</summary>
    /// <exception cref="SystemCallException">The kernel refuses the subscription.</exception>
    public bool IsSubscribed
    {
        get;
        set
        {
            if (value == field)
                return;
            _socket.SetMembership(V4Group, value);
            _socket.SetMembership(V6Group, value);
            field = value;
        }
    }

    /// <summary>Opens it in the calling thread's network namespace.</summary>
    /// <exception cref="SystemCallException">The kernel refuses the socket.</exception>
    public static ClosedTcpSockets Open()
    {
        var socket = NetlinkSocket.Open(NetlinkSocket.SocketDiagFamily);
        socket.SetEventBuffer(BufferBytes);
        return new ClosedTcpSockets(socket);
    }

    /// <summary>Reads the waiting events, and does not wait for more. A socket that was aborted with SO_LINGER has no remote port.</summary>
    /// <param name="closed">Receives each socket.</param>
    /// <param name="max">Ends the call even if events arrive as fast as they are read.</param>
    /// <returns>The number of events.</returns>
    /// <exception cref="NetlinkException">The socket can't be read.</exception>
    public int Read(Action<TcpSocket> closed, int max)
    {
        ArgumentNullException.ThrowIfNull(closed);
        var buffer = ArrayPool<byte>.Shared.Rent(EventsPerCall * MaxEventBytes);
        Span<int> lengths = stackalloc int[EventsPerCall];
        var (count, received) = (0, EventsPerCall);
        while (received == EventsPerCall && count < max)
        {
            received = _socket.ReceivePending(buffer.AsSpan(0, EventsPerCall * MaxEventBytes), lengths, "read closed TCP sockets");
            for (var i = 0; i < received; i++)
            {
                var messages = new NetlinkMessages(buffer.AsSpan(i * MaxEventBytes, lengths[i]));
                if (messages.Next() && SocketDiagMessage.Read(messages.Body) is { } socket)
                    closed(socket);
            }
            count += received;
        }
        ArrayPool<byte>.Shared.Return(buffer);
        return count;
    }

    /// <summary>Ends the subscription.</summary>
    public void Dispose() => _socket.Dispose();
}
