using System.Net;
using System.Net.Sockets;

namespace Fabric.Lab;

/// <summary>A TCP port for a server that starts later or restarts. Until it is disposed, the kernel assigns it to no other socket.</summary>
/// <remarks>
/// The socket is bound but does not listen, so connections are refused. A server with SO_REUSEADDR, the default of .NET and Go,
/// can listen on the port all the same.
/// </remarks>
public sealed class ReservedPort : IDisposable
{
    private readonly Socket _socket;

    /// <param name="address">Null: 127.0.0.1.</param>
    public ReservedPort(IPAddress? address = null)
    {
        address ??= IPAddress.Loopback;
        _socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        _socket.Bind(new IPEndPoint(address, 0));
        EndPoint = (IPEndPoint)_socket.LocalEndPoint!;
    }

    public IPEndPoint EndPoint { get; }

    public int Number => EndPoint.Port;

    /// <summary>Listens on the port as another program would, until the result is disposed.</summary>
    public IDisposable Occupy() => new Listener(EndPoint);

    public void Dispose() => _socket.Dispose();

    private sealed class Listener : IDisposable
    {
        private readonly Socket _socket;

        public Listener(IPEndPoint endPoint)
        {
            _socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            _socket.Bind(endPoint);
            _socket.Listen();
        }

        public void Dispose()
        {
            // Closing is not enough: a child that another test has just forked holds a copy of the socket until its exec.
            _socket.Shutdown(SocketShutdown.Both);
            _socket.Dispose();
        }
    }
}
