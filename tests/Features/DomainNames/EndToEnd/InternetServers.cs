using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Servers on all addresses of a namespace: HTTP, a TCP echo, and a sink for datagrams.</summary>
internal sealed class InternetServers : IDisposable
{
    public const int HttpPort = 80, EchoPort = 7, SinkPort = 9;

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Guid, TaskCompletionSource> _awaited = [];
    private readonly Socket[] _sockets;

    public InternetServers(LabNamespace at)
    {
        _sockets = [Bind(SocketType.Stream, HttpPort), Bind(SocketType.Stream, EchoPort), Bind(SocketType.Dgram, SinkPort)];
        _ = AcceptAsync(_sockets[0], async stream =>
        {
            _ = await stream.ReadAsync(new byte[4096]);
            await stream.WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello"));
        });
        _ = AcceptAsync(_sockets[1], stream => stream.CopyToAsync(stream));
        _ = ReceiveAsync(_sockets[2]);

        Socket Bind(SocketType type, int port)
        {
            var socket = LabDns.Open(at, IPAddress.IPv6Any, type);
            socket.DualMode = true;
            socket.Bind(new IPEndPoint(IPAddress.IPv6Any, port));
            if (type == SocketType.Stream)
                socket.Listen();
            return socket;
        }
    }

    /// <summary>Sends one datagram, which nothing retransmits.</summary>
    /// <param name="within">Give a short time for a datagram that must not arrive.</param>
    public async Task<bool> ArrivesAsync(Socket from, IPAddress target, TimeSpan? within = null, int bytes = 16)
    {
        var id = Guid.NewGuid();
        var arrived = _awaited[id] = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        from.SendTo([.. id.ToByteArray(), .. new byte[bytes - 16]], new IPEndPoint(target, SinkPort));
        await arrived.Task.WaitAsync(within ?? s_deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _awaited.TryRemove(id, out _);
        return arrived.Task.IsCompleted;
    }

    public void Dispose()
    {
        foreach (var socket in _sockets)
            socket.Dispose();
    }

    private static async Task AcceptAsync(Socket listener, Func<NetworkStream, Task> serve)
    {
        while (true)
            _ = ServeAsync(await listener.AcceptAsync());

        async Task ServeAsync(Socket accepted)
        {
            await using var stream = new NetworkStream(accepted, ownsSocket: true);
            await serve(stream);
        }
    }

    private async Task ReceiveAsync(Socket sink)
    {
        var buffer = new byte[ushort.MaxValue];
        while (true)
        {
            if (await sink.ReceiveAsync(buffer) >= 16)
                _awaited.GetValueOrDefault(new Guid(buffer.AsSpan(0, 16)))?.TrySetResult();
        }
    }
}
