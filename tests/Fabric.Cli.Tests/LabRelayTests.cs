using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.Cli.Tests;

/// <summary>The labs' kubectl reaches the API server through the relay, so <c>kubectl exec -i</c> needs each direction to end by itself.</summary>
public sealed class LabRelayTests
{
    private static readonly byte[] s_output = new byte[1024 * 1024];

    [SkippableFact]
    public Task The_output_arrives_after_the_input_has_ended() => RunAsync(async (client, server, deadline) =>
    {
        client.Shutdown(SocketShutdown.Send);
        Assert.Equal(0, await CountAsync(server, deadline));

        var received = CountAsync(client, deadline);
        await server.SendAsync(s_output, deadline);
        server.Close();

        Assert.Equal(s_output.Length, await received);
    });

    [SkippableFact]
    public Task The_output_arrives_although_the_client_still_sends_after_the_server_has_closed() => RunAsync(async (client, server, deadline) =>
    {
        const int OutputBytes = 32 * 1024;
        await server.SendAsync(s_output.AsMemory(0, OutputBytes), deadline);
        server.Close();

        // More than all buffers on the way hold, so the relay has met the closed server before the client reads.
        for (var i = 0; i < 64; i++)
            await client.SendAsync(s_output, deadline);

        Assert.Equal(OutputBytes, await CountAsync(client, deadline));
    });

    private static async Task RunAsync(Func<Socket, Socket, CancellationToken, Task> test)
    {
        Skip.IfNot(Environment.IsPrivilegedProcess, "entering a network namespace needs root");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var relay = new LabRelay(LabNamespace.Current, IPAddress.Loopback, port: 0, (IPEndPoint)listener.LocalEndpoint);
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(IPAddress.Loopback, relay.Port, deadline.Token);
        using var server = await listener.AcceptSocketAsync(deadline.Token);
        await test(client, server, deadline.Token);
    }

    private static async Task<int> CountAsync(Socket socket, CancellationToken cancellationToken)
    {
        var (buffer, total) = (new byte[64 * 1024], 0);
        while (await socket.ReceiveAsync(buffer, cancellationToken) is > 0 and var count)
            total += count;
        return total;
    }
}
