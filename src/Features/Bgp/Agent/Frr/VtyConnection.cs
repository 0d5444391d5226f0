using System.Buffers;
using System.Net.Sockets;
using System.Text;

namespace Fabric.Bgp.Agent;

/// <summary>The socket on which an FRR daemon takes vtysh's commands. It connects when it is needed.</summary>
/// <remarks>A command ends with NUL. Its output ends with three NULs and a status, which is 0 for success.</remarks>
internal sealed class VtyConnection(string path, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private Socket? _socket;

    /// <summary>False also after a failure, when the daemon may have restarted with another configuration.</summary>
    public bool IsOpen => _socket is not null;

    /// <exception cref="BgpSpeakerException">The daemon does not answer, or refuses the command.</exception>
    public async Task<string> ShowAsync(string command, CancellationToken cancellationToken) => await RunAsync(command, cancellationToken) switch
    {
        (true, var output) => output,
        (_, var output) => throw new BgpSpeakerException($"FRR refuses '{command}': {output.Trim()}"),
    };

    /// <summary>Runs configuration commands. One that is refused does not stop the others.</summary>
    /// <returns>A message for each rejected command.</returns>
    /// <exception cref="BgpSpeakerException">The daemon does not answer.</exception>
    public async Task<List<string>> ConfigureAsync(IReadOnlyList<string> commands, CancellationToken cancellationToken)
    {
        var refused = new List<string>();
        if (commands.Count == 0)
            return refused;
        await ShowAsync("configure terminal", cancellationToken);
        foreach (var command in commands)
        {
            // FRR echoes an unknown command, so omit its output for a command with a password.
            if (await RunAsync(command, cancellationToken) is (false, var output))
                refused.Add(command.Split(" password ") is [var start, _] ? $"FRR refuses the password of {start.Trim()}" : $"FRR refuses '{command.Trim()}': {output.Trim()}");
        }
        await RunAsync("end", cancellationToken);
        return refused;
    }

    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }

    private async Task<(bool IsAccepted, string Output)> RunAsync(string command, CancellationToken cancellationToken)
    {
        if (command.Any(char.IsControl))
            throw new ArgumentException("a command must be one line", nameof(command));
        using var deadline = new CancellationTokenSource(Timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            if (_socket is null)
            {
                _socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
                await _socket.ConnectAsync(new UnixDomainSocketEndPoint(path), linked.Token);
                await ExchangeAsync(_socket, "enable", linked.Token);
            }
            return await ExchangeAsync(_socket, command, linked.Token);
        }
        catch (Exception e) when (e is SocketException or ArgumentOutOfRangeException
            || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            Dispose();
            throw new BgpSpeakerException($"FRR does not answer at {path}: start the pod or the service fabric-frr on this node", e);
        }
    }

    private static async Task<(bool IsAccepted, string Output)> ExchangeAsync(Socket socket, string command, CancellationToken cancellationToken)
    {
        await socket.SendAsync(Encoding.ASCII.GetBytes($"{command}\0"), cancellationToken);
        var response = new ArrayBufferWriter<byte>();
        while (response.WrittenSpan is not [.., 0, 0, 0, _])
        {
            var count = await socket.ReceiveAsync(response.GetMemory(Math.Max(256, response.WrittenCount)), cancellationToken);
            response.Advance(count > 0 ? count : throw new SocketException((int)SocketError.ConnectionReset));
        }
        return (response.WrittenSpan[^1] == 0, Encoding.UTF8.GetString(response.WrittenSpan[..^4]));
    }
}
