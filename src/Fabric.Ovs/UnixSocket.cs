using System.Net.Sockets;

namespace Fabric.Ovs;

/// <summary>Connects to one of Open vSwitch's sockets by its path.</summary>
internal static class UnixSocket
{
    /// <remarks>A non-blocking socket connects at once or fails.</remarks>
    /// <exception cref="SocketException">The connection failed. The message is suitable for operators.</exception>
    public static async Task ConnectAsync(Socket socket, string path, CancellationToken cancellationToken)
    {
        try
        {
            if (!socket.Blocking)
                socket.Connect(new UnixDomainSocketEndPoint(path));
            else
                await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancellationToken).ConfigureAwait(false);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressNotAvailable)
        {
            // ENOENT has no code of its own in .NET, which says "Cannot assign requested address".
            throw new SocketException((int)e.SocketErrorCode, "there is no such socket");
        }
    }
}
