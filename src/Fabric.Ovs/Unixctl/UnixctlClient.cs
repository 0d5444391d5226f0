using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Fabric.Ovs.Ovsdb;

namespace Fabric.Ovs.Unixctl;

/// <summary>
/// Calls the commands of a daemon of Open vSwitch, such as <c>ofproto/trace</c>, by its control socket, as ovs-appctl(8) does: JSON-RPC,
/// one connection for each call. May be used from any thread.
/// </summary>
/// <param name="socketPath">The path of the daemon's control socket (its <c>--unixctl</c> option).</param>
public sealed class UnixctlClient(string socketPath)
{
    private const int PartBytes = 64 * 1024;

    /// <summary>The size limit of a reply, or of one line of a streamed reply.</summary>
    private const int MaxCharacters = 256 * 1024 * 1024;

    /// <summary>The control socket.</summary>
    public string SocketPath { get; } = socketPath;

    /// <summary>Finds the daemon that runs in <paramref name="runFolder"/> (OVS_RUNDIR, usually /run/openvswitch) by its pid file.</summary>
    /// <exception cref="UnixctlException">There is no pid file, so it does not run.</exception>
    public static UnixctlClient Find(string runFolder, string program = "ovs-vswitchd")
    {
        var pidFile = Path.Combine(runFolder, program + ".pid");
        try
        {
            var socket = Path.Combine(runFolder, $"{program}.{File.ReadAllText(pidFile).Trim()}.ctl");
            // The usual path for a daemon that was started with --unixctl.
            var socketWithoutPid = Path.Combine(runFolder, program + ".ctl");
            return new UnixctlClient(!File.Exists(socket) && File.Exists(socketWithoutPid) ? socketWithoutPid : socket);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            var reason = exception is FileNotFoundException or DirectoryNotFoundException ? "there is no such file" : exception.Message;
            throw new UnixctlException($"find {program}", $"can't read {pidFile}: {reason}", isTransient: true, exception);
        }
    }

    /// <summary>Calls a command and returns its output.</summary>
    /// <exception cref="UnixctlException">The daemon is unreachable, or returned an error.</exception>
    public async Task<string> CallAsync(string command, IReadOnlyList<string> arguments, CancellationToken cancellation)
    {
        var text = new StringBuilder();
        await foreach (var part in ReadPartsAsync(command, arguments, cancellation).ConfigureAwait(false))
        {
            text.Append(part);
            CheckLength(text.Length, command);
        }

        return text.ToString();
    }

    /// <summary>Calls a command with large output, and streams its lines.</summary>
    /// <exception cref="UnixctlException">The daemon is unreachable, or returned an error.</exception>
    public async IAsyncEnumerable<string> ReadLinesAsync(
        string command, IReadOnlyList<string> arguments, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var partialLine = "";
        await foreach (var part in ReadPartsAsync(command, arguments, cancellation).ConfigureAwait(false))
        {
            var start = 0;
            for (var end = part.IndexOf('\n', StringComparison.Ordinal); end >= 0; end = part.IndexOf('\n', start))
            {
                yield return partialLine + part[start..end];
                (partialLine, start) = ("", end + 1);
            }

            partialLine += part[start..];
            CheckLength(partialLine.Length, command);
        }

        if (partialLine.Length > 0) yield return partialLine;
    }

    private void CheckLength(int length, string command)
    {
        if (length > MaxCharacters)
            throw new UnixctlException(command, $"the daemon at {SocketPath} answers with more than {MaxCharacters >> 20} MiB", isTransient: false);
    }

    private async IAsyncEnumerable<string> ReadPartsAsync(
        string command, IReadOnlyList<string> arguments, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var operation = string.Join(' ', [command, .. arguments]);
        using var socket = await ConnectAsync(operation, cancellation).ConfigureAwait(false);
        var request = OvsdbRpc.Encode(command, 0, writer =>
        {
            foreach (var argument in arguments) writer.WriteStringValue(argument);
        });
        var reply = new UnixctlReply();
        var buffer = new byte[PartBytes];
        for (var isSent = false; !reply.IsComplete; isSent = true)
        {
            var count = await ExchangeAsync(socket, isSent ? default : request, buffer, operation, cancellation).ConfigureAwait(false);
            if (reply.Read(buffer.AsSpan(0, count)) is { Length: > 0 } text) yield return text;
        }

        if (reply.Error is { } error) throw new UnixctlException(operation, error.Trim(), isTransient: false);
    }

    private async Task<Socket> ConnectAsync(string operation, CancellationToken cancellation)
    {
        try
        {
            return await OvsdbEndpoint.Parse($"unix:{Path.GetFullPath(SocketPath)}").ConnectAsync(cancellation).ConfigureAwait(false);
        }
        catch (SocketException exception)
        {
            throw new UnixctlException(operation, $"nothing listens at {SocketPath}: {exception.Message}", isTransient: true, exception);
        }
    }

    /// <summary>Sends, and waits for the next part of the answer.</summary>
    private async Task<int> ExchangeAsync(
        Socket socket, ReadOnlyMemory<byte> request, Memory<byte> buffer, string operation, CancellationToken cancellation)
    {
        SocketException? error = null;
        try
        {
            while (!request.IsEmpty) request = request[await socket.SendAsync(request, cancellation).ConfigureAwait(false)..];
            if (await socket.ReceiveAsync(buffer, cancellation).ConfigureAwait(false) is > 0 and var count) return count;
        }
        catch (SocketException exception)
        {
            error = exception;
        }

        throw new UnixctlException(
            operation, $"the daemon at {SocketPath} gave no complete answer: {error?.Message ?? "it closed the connection"}", isTransient: true, error);
    }
}

/// <summary>Thrown when a daemon could not be reached, or refused a command.</summary>
public sealed class UnixctlException : Exception
{
    internal UnixctlException(string operation, string reason, bool isTransient, Exception? inner = null)
        : base($"{operation}: {reason}", inner)
    {
        Operation = operation;
        IsTransient = isTransient;
    }

    /// <summary>The command with its arguments, or the daemon that was looked for.</summary>
    public string Operation { get; }

    /// <summary>Whether a retry may succeed: true if the daemon is down or disconnected, false if it rejected the command.</summary>
    public bool IsTransient { get; }
}
