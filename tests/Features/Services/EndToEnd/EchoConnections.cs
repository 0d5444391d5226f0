using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>TCP connections to an echo server, which a test keeps open while their path changes.</summary>
internal sealed class EchoConnections : IDisposable
{
    private readonly List<(Socket Socket, string Name)> _open = [];

    /// <summary>Sends back what it gets, in both IP families.</summary>
    public static Socket Serve(LabNamespace at, int port)
    {
        var listener = LabTraffic.Open(at, AddressFamily.InterNetworkV6, SocketType.Stream);
        listener.DualMode = true;
        listener.Bind(new IPEndPoint(IPAddress.IPv6Any, port));
        listener.Listen();
        _ = AcceptAsync(listener);
        return listener;
    }

    /// <summary>Tries until the address is served.</summary>
    public async Task OpenAsync(LabNamespace from, string address, int port, int count = 1)
    {
        var target = new IPEndPoint(IPAddress.Parse(address), port);
        for (var opened = 0; opened < count; opened++)
            await LabWait.UntilAsync(() => TryOpenAsync(from, target), $"{from.Name} reaches {target}", TimeSpan.FromSeconds(90));
    }

    public async Task MustAllAnswerAsync(string when)
    {
        var answers = await Task.WhenAll(_open.Select(connection => AnswersAsync(connection.Socket)));
        var lost = _open.Where((_, index) => !answers[index]).Select(connection => connection.Name).ToList();
        Assert.True(lost.Count == 0, $"{when}, {lost.Count} of {_open.Count} connections are lost: {string.Join(", ", lost)}");
    }

    public void Dispose() => _open.ForEach(connection => connection.Socket.Dispose());

    private static async Task<bool> AnswersAsync(Socket socket)
    {
        try
        {
            await socket.SendAsync("?"u8.ToArray());
            return await socket.ReceiveAsync(new byte[1]).WaitAsync(TimeSpan.FromSeconds(15)) == 1;
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return false;
        }
    }

    private static async Task AcceptAsync(Socket listener)
    {
        try
        {
            while (true)
                _ = EchoAsync(await listener.AcceptAsync());
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test has closed the server.
        }
    }

    private static async Task EchoAsync(Socket connection)
    {
        var buffer = new byte[100];
        try
        {
            while (await connection.ReceiveAsync(buffer) is > 0 and var count)
                await connection.SendAsync(buffer.AsMemory(0, count));
        }
        catch (SocketException)
        {
            // The client is gone.
        }
        connection.Dispose();
    }

    private async Task<bool> TryOpenAsync(LabNamespace from, IPEndPoint target)
    {
        var socket = LabTraffic.Open(from, target.AddressFamily, SocketType.Stream);
        try
        {
            await socket.ConnectAsync(target).WaitAsync(TimeSpan.FromSeconds(5));
            _open.Add((socket, $"{socket.LocalEndPoint} to {target}"));
            return true;
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            socket.Dispose();
            return false;
        }
    }
}
