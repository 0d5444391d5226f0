using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using Fabric.Archive;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Runs the query of a team (a namespace-scoped user) as a <c>fabric</c> child process, with memory, time and output limits. Thread-safe.</summary>
/// <remarks>A child process reuses the CLI's implementation, and keeps a failing query from stopping the uploads.</remarks>
internal sealed partial class QueryRunner(UserApiOptions options, TimeProvider time, ILogger<QueryRunner> log) : IDisposable
{
    private const int MaxHeapBytes = 384 << 20, MaxOutputBytes = 32 << 20, ChunkBytes = 32 << 10;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fabric-questions-");

    /// <summary>The Unix socket through which the child processes query the agents. Only the server's OS user can open it.</summary>
    public string Socket => Path.Combine(_folder.FullName, "agents.sock");

    /// <param name="node">The node whose agent the command queries first.</param>
    /// <returns>The command's exit code.</returns>
    /// <exception cref="ArchiveException">A limit is reached, or the command can't be started.</exception>
    public async Task<int> RunAsync(
        CommandRequest query, TeamScope team, NodeName node, Func<OutputChunk, CancellationToken, Task> send, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var folder = _folder.CreateSubdirectory($"{Guid.NewGuid():n}");
        try
        {
            using var process = Process.Start(CreateStartInfo(query, team, node, folder.FullName))!;
            return await RelayAsync(process, query.Input ?? [], send, stop.Token);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new ArchiveException(HttpStatusCode.GatewayTimeout,
                $"the query timed out after {s_timeout.TotalMinutes:0} minutes: use a shorter time range, or run a live fabric observe again");
        }
        catch (Win32Exception e)
        {
            throw new ArchiveException(HttpStatusCode.InternalServerError, $"the history server can't start {options.CliPath}: {e.Message}", e);
        }
        finally
        {
            if (Path.Combine(folder.FullName, TeamScope.ErrorFile) is var errors && File.Exists(errors))
                LogQueryFailed(team.Namespace, await File.ReadAllTextAsync(errors, CancellationToken.None));
            folder.Delete(recursive: true);
        }
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static async Task<int> RelayAsync(
        Process process, byte[] input, Func<OutputChunk, CancellationToken, Task> send, CancellationToken cancellationToken)
    {
        using var sendLock = new SemaphoreSlim(1);
        var sentBytes = 0L;
        // Killing the process also unblocks a write to its stdin.
        await using var kill = cancellationToken.Register(process.Kill);
        try
        {
            await Task.WhenAll(CopyAsync(process.StandardOutput, bytes => new OutputChunk(Output: bytes)),
                CopyAsync(process.StandardError, bytes => new OutputChunk(Error: bytes)), Kubectl.WriteStdinAsync(process, input));
        }
        finally
        {
            await process.WaitForExitAsync(CancellationToken.None);
        }

        cancellationToken.ThrowIfCancellationRequested();
        return process.ExitCode;

        async Task CopyAsync(StreamReader reader, Func<byte[], OutputChunk> toChunk)
        {
            var buffer = new byte[ChunkBytes];
            while (await reader.BaseStream.ReadAsync(buffer, cancellationToken) is > 0 and var count)
            {
                await sendLock.WaitAsync(cancellationToken);
                try
                {
                    if ((sentBytes += count) > MaxOutputBytes)
                        throw new ArchiveException(HttpStatusCode.RequestEntityTooLarge, $"output exceeds {MaxOutputBytes >> 20} MiB: filter or use --limit");
                    await send(toChunk(buffer[..count]), cancellationToken);
                }
                catch
                {
                    process.Kill();
                    throw;
                }
                finally
                {
                    sendLock.Release();
                }
            }
        }
    }

    private ProcessStartInfo CreateStartInfo(CommandRequest query, TeamScope team, NodeName node, string folder)
    {
        var start = new ProcessStartInfo(options.CliPath, query.Arguments)
        {
            WorkingDirectory = folder, RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        // Don't pass on the server's environment, which has the storage's credentials.
        foreach (var name in start.Environment.Keys.Where(name => !name.StartsWith("DOTNET_", StringComparison.Ordinal)).ToList())
            start.Environment.Remove(name);
        start.Environment[TeamScope.Variable] = team.ToVariable();
        start.Environment[CommonOptions.SocketVariable] = AgentClient.ProxiedAddress(Socket, node.Value);
        start.Environment["TMPDIR"] = folder;
        start.Environment["DOTNET_GCHeapHardLimit"] = $"{MaxHeapBytes:x}";
        return start;
    }

    [LoggerMessage(1, LogLevel.Warning, "a query in namespace {Namespace} failed: {Error}")]
    private partial void LogQueryFailed(string @namespace, string error);
}
