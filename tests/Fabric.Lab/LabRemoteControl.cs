using System.Net;
using System.Net.Sockets;

namespace Fabric.Lab;

/// <summary>Lets a test in a guest back up and restore the control plane that runs outside of it.</summary>
public sealed class LabRemoteControl : IAsyncDisposable
{
    public const string Variable = "LAB_CONTROL_PLANE_COMMANDS";

    private const string Done = "done";

    private readonly TcpListener _listener;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _serving;

    public LabRemoteControl(LabKubernetes cluster, IPAddress address)
    {
        _listener = new TcpListener(address, 0);
        _listener.Start();
        _serving = ServeAsync(cluster);
    }

    /// <summary>The value of <see cref="Variable"/>.</summary>
    public string Endpoint => $"{_listener.LocalEndpoint}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    internal static void Send(string command)
    {
        using var client = new TcpClient { ReceiveTimeout = (int)TimeSpan.FromMinutes(5).TotalMilliseconds };
        client.Connect(IPEndPoint.Parse(Environment.GetEnvironmentVariable(Variable)!));
        new StreamWriter(client.GetStream()) { AutoFlush = true }.WriteLine(command);
        if (new StreamReader(client.GetStream()).ReadToEnd() is not Done and var answer)
            throw new LabException(command, 0, answer);
    }

    private async Task ServeAsync(LabKubernetes cluster)
    {
        var commands = new Dictionary<string, Action> { [nameof(cluster.BackUp)] = cluster.BackUp, [nameof(cluster.Restore)] = cluster.Restore };
        while (true)
        {
            using var client = await _listener.AcceptTcpClientAsync(_stop.Token);
            await using var answer = new StreamWriter(client.GetStream());
            try
            {
                commands[await new StreamReader(client.GetStream()).ReadLineAsync(_stop.Token) ?? ""]();
                await answer.WriteAsync(Done);
            }
            catch (Exception e) when (e is LabException or KeyNotFoundException)
            {
                await answer.WriteAsync(e.Message);
            }
        }
    }
}
