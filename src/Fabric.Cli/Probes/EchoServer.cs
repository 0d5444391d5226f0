using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Cli;

/// <summary>Answers connectivity probes until disposed. It sends a token on each TCP connection, and echoes datagrams that start with that token.</summary>
internal sealed class EchoServer : IDisposable
{
    private readonly List<Socket> _sockets = [];

    /// <returns>Why the port can't be opened; null if it is open.</returns>
    public string? TryListen(Listener listener, string token)
    {
        var address = listener.Address?.ToIPAddress() ?? (Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any);
        // .NET sets SO_REUSEADDR only if it is told that the protocol is TCP. fabric check also listens on the agent's ports, and without that option
        // TIME_WAIT would keep the agent from opening them for a minute afterwards.
        var (type, protocol) = listener.IsUdp ? (SocketType.Dgram, ProtocolType.Udp) : (SocketType.Stream, ProtocolType.Tcp);
        var socket = new Socket(address.AddressFamily, type, protocol);
        _sockets.Add(socket);
        try
        {
            if (address.Equals(IPAddress.IPv6Any))
                socket.DualMode = true;
            socket.Bind(new IPEndPoint(address, listener.Port));
            if (!listener.IsUdp)
                socket.Listen();
        }
        catch (SocketException e)
        {
            return e.Message;
        }
        var bytes = Encoding.ASCII.GetBytes(token);
        var buffer = new byte[listener.IsUdp ? ushort.MaxValue : 0];
        _ = RepeatAsync(() => listener.IsUdp ? EchoAsync(socket, buffer, bytes) : SendTokenAsync(socket, bytes));
        return null;
    }

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());

    private static async Task RepeatAsync(Func<Task> serveOnce)
    {
        while (true)
        {
            try
            {
                await serveOnce();
            }
            catch (SocketException e) when (e.SocketErrorCode != SocketError.OperationAborted)
            {
                // Only this probe has failed, and its client reports the missing reply. Keep serving.
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private static async Task EchoAsync(Socket socket, byte[] buffer, byte[] token)
    {
        var received = await socket.ReceiveFromAsync(buffer, socket.LocalEndPoint!);
        if (buffer.AsSpan(0, received.ReceivedBytes).StartsWith(token))
            await socket.SendToAsync(buffer.AsMemory(0, received.ReceivedBytes), received.RemoteEndPoint);
    }

    private static async Task SendTokenAsync(Socket socket, byte[] token)
    {
        using var connection = await socket.AcceptAsync();
        await connection.SendAsync(token);
    }
}
