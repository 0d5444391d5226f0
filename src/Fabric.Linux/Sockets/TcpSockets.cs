using System.Net;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Sockets;

/// <summary>The TCP sockets of a network namespace, which this keeps alive until it is disposed. Thread-safe.</summary>
/// <remarks>The methods throw <see cref="NetlinkException"/> if the kernel lacks the module tcp_diag.</remarks>
public sealed class TcpSockets : IDisposable
{
    private readonly NetlinkSocket _socket;

    private TcpSockets(NetlinkSocket socket) => _socket = socket;

    /// <summary>Opens the table of the calling thread's network namespace.</summary>
    /// <exception cref="SystemCallException">The kernel refuses the socket.</exception>
    public static TcpSockets Open() => new(NetlinkSocket.Open(NetlinkSocket.SocketDiagFamily));

    /// <summary>Reports each socket of both families, the listening ones first. It takes about half a millisecond even if there are none.</summary>
    /// <param name="listed">An exception from it ends the list. The table must then be opened again.</param>
    public void List(Action<TcpSocket> listed)
    {
        ArgumentNullException.ThrowIfNull(listed);
        _socket.List<object>("list TCP sockets", SocketDiagMessage.GetTcp, SocketDiagMessage.WriteList, body =>
        {
            if (SocketDiagMessage.Read(body) is { } socket)
                listed(socket);
            return null;
        });
    }

    /// <summary>The state of one connection, without a walk through the table; <see cref="TcpState.None"/> if there is no such connection.</summary>
    public TcpState StateOf(IPEndPoint local, IPEndPoint remote)
    {
        ArgumentNullException.ThrowIfNull(local);
        ArgumentNullException.ThrowIfNull(remote);
        var (batch, state) = (new NetlinkBatch(), TcpState.None);
        var request = batch.Add(SocketDiagMessage.GetTcp, 0, "find a TCP socket", (_, body) => state = SocketDiagMessage.Read(body)?.State ?? state,
            error => error.IsNotFound);
        SocketDiagMessage.WriteFind(request, local, remote);
        _socket.Execute(batch);
        return state == TcpState.Listen ? TcpState.None : state;
    }

    /// <summary>Closes the socket.</summary>
    public void Dispose() => _socket.Dispose();
}
