using System.Net;
using System.Net.Sockets;

namespace Fabric.Kernel;

/// <summary>Both ends of one connection, for tests that decide what is sent and when.</summary>
internal sealed class Connection : IDisposable
{
    private readonly Protocol _protocol;
    private readonly Socket _client;
    private Socket _server;
    private int _messages;

    private Connection(Protocol protocol, Socket client, Socket server) => (_protocol, _client, _server) = (protocol, client, server);

    /// <param name="address">The server's own.</param>
    /// <param name="service">The address of a <see cref="Service"/> that the client connects to instead.</param>
    public static async Task<Connection> OpenAsync(Protocol protocol, LabNamespace from, LabNamespace to, string address, string? service = null)
    {
        var own = IPAddress.Parse(address);
        var connection = new Connection(protocol, Sockets.OpenClient(from, protocol, own), Sockets.Open(to, protocol, own));
        try
        {
            await connection.ConnectAsync(own, service);
            return connection;
        }
        catch (Exception)
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Sends a message to the server and back.</summary>
    /// <param name="beforeAnswer">Runs when the server has the message.</param>
    /// <returns>What went wrong, or null.</returns>
    public async Task<string?> EchoAsync(int bytes, Func<Task>? beforeAnswer = null)
    {
        var message = new byte[bytes];
        new Random(++_messages).NextBytes(message);
        if (await PassAsync(message, _client, _server) is { } fault)
            return $"the request: {fault}";
        if (beforeAnswer is not null)
            await beforeAnswer();
        return await PassAsync(message, _server, _client) is { } back ? $"the answer: {back}" : null;
    }

    public override string ToString() => $"{_protocol} from {_client.LocalEndPoint} to {_client.RemoteEndPoint}";

    public void Dispose()
    {
        _client.Dispose();
        _server.Dispose();
    }

    private async Task ConnectAsync(IPAddress own, string? service)
    {
        using var deadline = new CancellationTokenSource(Expect.Deadline);
        _server.Bind(new IPEndPoint(own, service is null ? 0 : Service.SpareTargetPort));
        if (_protocol != Protocol.Udp)
            _server.Listen();
        await _client.ConnectAsync(service is null ? _server.LocalEndPoint! : new IPEndPoint(IPAddress.Parse(service), Service.SparePort), deadline.Token);
        if (_protocol == Protocol.Udp)
            return;
        using var listener = _server;
        _server = await listener.AcceptAsync(deadline.Token);
    }

    private async Task<string?> PassAsync(byte[] message, Socket from, Socket to)
    {
        using var deadline = new CancellationTokenSource(_protocol == Protocol.Udp ? Expect.PacketTimeout : Expect.Deadline);
        try
        {
            var sending = from.SendAsync(message, deadline.Token);
            var received = new byte[message.Length];
            if (_protocol == Protocol.Udp)
            {
                await sending;
                // An earlier datagram may come late.
                while (!received.AsSpan().SequenceEqual(message))
                {
                    var sender = (await to.ReceiveFromAsync(received, to.LocalEndPoint!, deadline.Token)).RemoteEndPoint;
                    if (!to.Connected)
                        await to.ConnectAsync(sender, deadline.Token);
                }
                return null;
            }
            await using var stream = new NetworkStream(to, ownsSocket: false);
            await stream.ReadExactlyAsync(received, deadline.Token);
            await sending;
            return received.AsSpan().SequenceEqual(message) ? null : "changed";
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            return e is OperationCanceledException ? "lost" : e.Message;
        }
    }
}
