using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Both ends of one TCP connection.</summary>
internal sealed class OpenConnection(Socket client, Socket server) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <param name="port">0: any.</param>
    public static async Task<OpenConnection> OpenAsync(LabNamespace from, LabNamespace to, string address, int port)
    {
        var target = new IPEndPoint(IPAddress.Parse(address), port);
        using var listener = SocketIn(to);
        listener.Bind(target);
        listener.Listen();
        var client = SocketIn(from);
        await client.ConnectAsync(listener.LocalEndPoint!).WaitAsync(Timeout);
        return new OpenConnection(client, await listener.AcceptAsync().WaitAsync(Timeout));

        Socket SocketIn(LabNamespace network)
        {
            using var entered = Linux.NetworkNamespace.Open(network.NetnsPath);
            return entered.Run(() => new Socket(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp));
        }
    }

    public async Task MustWorkAsync(int bytes = 1)
    {
        foreach (var (sender, receiver) in ((Socket, Socket)[])[(client, server), (server, client)])
        {
            await using var stream = new NetworkStream(receiver);
            await Task.WhenAll(sender.SendAsync(new byte[bytes]), stream.ReadExactlyAsync(new byte[bytes]).AsTask()).WaitAsync(Timeout);
        }
    }

    public void Dispose()
    {
        client.Dispose();
        server.Dispose();
    }
}
