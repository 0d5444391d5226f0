using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using static Fabric.Lab.LabRemoteControl;

namespace Fabric.Lab;

/// <summary>Runs a control plane for each <see cref="LabRemoteControl"/> that connects. In a guest, its many system calls would take most of the processor.</summary>
public sealed class LabControlPlaneServer : IAsyncDisposable
{
    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _connections = [];
    private readonly Task _accepting;

    /// <param name="address">Where it listens. Whoever reaches it controls the labs' clusters, so it belongs into a network namespace of the tests.</param>
    public LabControlPlaneServer(IPAddress address)
    {
        _listener = new TcpListener(address, 0);
        _listener.Start();
        _accepting = AcceptAsync();
    }

    /// <summary>The value of <see cref="Variable"/>.</summary>
    public string Endpoint => $"{_listener.LocalEndpoint}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // A guest that has ended closes no connection, so these end by cancellation.
        await Task.WhenAll(_connections).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private static void Call(LabKubernetes? cluster, Request request)
    {
        Action method = (cluster, request) switch
        {
            (not null, { Method: nameof(cluster.Apply), Arguments: [{ } manifest] }) => () => cluster.Apply(manifest),
            (not null, { Method: nameof(cluster.BackUp) }) => cluster.BackUp,
            (not null, { Method: nameof(cluster.Restore) }) => cluster.Restore,
            (not null, { Method: nameof(cluster.Kill) }) => cluster.Kill,
            (not null, { Method: nameof(cluster.Restart) }) => cluster.Restart,
            _ => throw new LabException(request.Method, 0, "the method is unknown, or no control plane was started"),
        };
        method();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            var client = await _listener.AcceptTcpClientAsync(_stop.Token);
            _connections.Add(Task.Run(() => ServeAsync(client)));
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        LabKubernetes? cluster = null;
        LabRelay? relay = null;
        try
        {
            using var reader = new StreamReader(client.GetStream());
            await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true };
            while (await reader.ReadLineAsync(_stop.Token) is { } line)
                await writer.WriteLineAsync(JsonSerializer.Serialize(Answer(JsonSerializer.Deserialize<Request>(line)!)));
        }
        finally
        {
            client.Dispose();
            if (relay is not null)
                await relay.DisposeAsync();
            cluster?.Dispose();
        }

        Response Answer(Request request)
        {
            try
            {
                if (cluster is null
                    && request is { Method: nameof(LabKubernetes.Start), Arguments: [{ } address, var serviceCidrs, var podCidrs, .. var more] })
                {
                    cluster = podCidrs is null ? LabKubernetes.Start(address, serviceCidrs)
                        : LabKubernetes.StartForNodes(address, podCidrs, serviceCidrs, [.. more.OfType<string>()]);
                    relay = new LabRelay(LabNamespace.Current, IPAddress.Parse(address), cluster.Port, cluster.Port);
                    return new Response(null, cluster.Folder, cluster.Url);
                }
                Call(cluster, request);
                return new Response(null);
            }
            catch (Exception e) when (e is LabException or SocketException)
            {
                return new Response(e.Message);
            }
        }
    }
}
