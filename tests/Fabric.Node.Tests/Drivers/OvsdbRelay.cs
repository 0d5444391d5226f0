using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.Node.Tests;

/// <summary>Relays connections to ovsdb-server, and can delay its messages as a busy machine does.</summary>
internal sealed class OvsdbRelay : IAsyncDisposable
{
    private const string Scheme = "unix:";

    private readonly Socket _listener = NewSocket();
    private readonly UnixDomainSocketEndPoint _server;
    private readonly CancellationTokenSource _closing = new();
    private readonly Task _accepting;
    private volatile TaskCompletionSource? _nextRequest;

    public OvsdbRelay(ScratchOvs ovs)
    {
        var path = Path.Combine(ovs.RunFolder, "relay.sock");
        (Endpoint, _server) = (Scheme + path, new UnixDomainSocketEndPoint(ovs.Endpoint[Scheme.Length..]));
        _listener.Bind(new UnixDomainSocketEndPoint(path));
        _listener.Listen();
        // Off the event loop, which the tests block while they run ovs-vsctl.
        _accepting = Task.Run(AcceptAsync);
    }

    public string Endpoint { get; }

    /// <summary>Holds back the server's messages until a client sends one.</summary>
    public void HoldUntilNextRequest() => _nextRequest = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _closing.Dispose();
    }

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    private async Task AcceptAsync()
    {
        var connections = new List<Task>();
        try
        {
            while (true)
                connections.Add(RelayAsync(await _listener.AcceptAsync(_closing.Token)));
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task RelayAsync(Socket accepted)
    {
        using var client = accepted;
        using var server = NewSocket();
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(_closing.Token);
        await server.ConnectAsync(_server, CancellationToken.None);
        Task[] copies =
        [
            CopyAsync(client, server, () => Task.FromResult(_nextRequest?.TrySetResult()), closed.Token),
            CopyAsync(server, client, () => _nextRequest?.Task ?? Task.CompletedTask, closed.Token),
        ];
        await Task.WhenAny(copies);
        await closed.CancelAsync();
        await Task.WhenAll(copies);
    }

    private static async Task CopyAsync(Socket from, Socket to, Func<Task> beforeSend, CancellationToken cancellationToken)
    {
        var buffer = new byte[64 * 1024];
        try
        {
            while (await from.ReceiveAsync(buffer, cancellationToken) is var count and > 0)
            {
                await beforeSend().WaitAsync(cancellationToken);
                for (var sent = 0; sent < count;)
                    sent += await to.SendAsync(buffer.AsMemory(sent, count - sent), cancellationToken);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException)
        {
            // The connection has ended, and the caller closes the other direction.
        }
    }
}
