using System.Diagnostics;
using System.Net.Sockets;
using Fabric.CommandLine.Output;

namespace Fabric.CommandLine.Sources;

/// <summary>A local socket that forwards to a remote agent's admin socket. Each connection uses its own relay process.</summary>
/// <remarks>No node needs a listening port, and access is controlled by the permission to start that process.</remarks>
public sealed class AdminRelay : IAsyncDisposable
{
    /// <summary>The hidden command at the other end.</summary>
    public const string CommandName = "relay";

    private const string SocketName = "relay.sock";

    /// <summary>The time that a connection's process may need to reach the agent. kubectl gives up on a node after that long.</summary>
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(30);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fabric-relay-");
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<Process> _start;
    private readonly Task _acceptLoop;

    /// <param name="start">Starts a process whose standard input and output are a connection to the other admin socket.</param>
    public AdminRelay(Func<Process> start)
    {
        _start = start;
        // Only the owner can access the directory, which protects the socket.
        _listener.Bind(new UnixDomainSocketEndPoint(Path));
        _listener.Listen();
        _acceptLoop = AcceptAsync();
    }

    public string Path => System.IO.Path.Combine(_folder.FullName, SocketName);

    public static bool IsRelay(string socketPath) => System.IO.Path.GetFileName(socketPath) == SocketName;

    /// <summary>How much longer than an agent's own socket this one may take to answer.</summary>
    public static TimeSpan DelayOf(string socketPath) => IsRelay(socketPath) ? s_startTime : TimeSpan.Zero;

    /// <summary>Copies between the streams and a socket, until the peer closes the socket.</summary>
    public static async Task RelayAsync(string socketPath, Stream input, Stream output, CancellationToken cancellationToken)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(socketPath), cancellationToken);
        await RelayAsync(socket, input, output, cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listener.Dispose();
        await _acceptLoop;
        _stop.Dispose();
        _folder.Delete(recursive: true);
    }

    private async Task AcceptAsync()
    {
        var connections = new List<Task>();
        try
        {
            while (true)
            {
                connections.RemoveAll(c => c.IsCompleted);
                connections.Add(ServeAsync(await _listener.AcceptAsync(_stop.Token)));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(Socket connection)
    {
        using (connection)
        {
            Process process;
            try
            {
                process = _start();
            }
            catch (CommandException e)
            {
                ProgressLine.WriteMessage($"fabric: {e.Message}");
                return;
            }
            using (process)
            {
                try
                {
                    await RelayAsync(connection, process.StandardOutput.BaseStream, process.StandardInput.BaseStream, _stop.Token);
                }
                finally
                {
                    process.Kill();
                }
            }
        }
    }

    private static async Task RelayAsync(Socket socket, Stream input, Stream output, CancellationToken cancellationToken)
    {
        await using var stream = new NetworkStream(socket);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        // HTTP responses are self-delimiting, so both directions can close as soon as one does.
        var either = await Task.WhenAny(CopyAsync(input, stream, ended.Token), CopyAsync(stream, output, ended.Token));
        await either;
        await ended.CancelAsync();
    }

    private static async Task CopyAsync(Stream from, Stream to, CancellationToken cancellationToken)
    {
        var buffer = new byte[64 * 1024];
        try
        {
            while (await from.ReadAsync(buffer, cancellationToken) is > 0 and var read)
            {
                await to.WriteAsync(buffer.AsMemory(0, read), cancellationToken);
                await to.FlushAsync(cancellationToken);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The peer has disconnected. The client will detect the truncated response.
        }
    }
}
