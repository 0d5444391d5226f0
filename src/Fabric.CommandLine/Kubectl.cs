using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text;

namespace Fabric.CommandLine;

/// <summary>Runs kubectl with the user's options for cluster and identity.</summary>
public sealed class Kubectl(ImmutableArray<string> options)
{
    /// <summary>kubectl's global connection options that take a value. No Fabric command uses any of these names.</summary>
    private static readonly string[] s_optionNames =
    [
        "--kubeconfig", "--context", "--cluster", "--user", "--server", "--token", "--as", "--as-group", "--as-uid", "--certificate-authority",
        "--client-certificate", "--client-key", "--tls-server-name", "--request-timeout",
    ];

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);

    /// <summary>Extracts kubectl's options from any position in the arguments.</summary>
    /// <exception cref="CommandException">An option has no value.</exception>
    public static (Kubectl Kubectl, string[] Others) FromArgs(string[] args)
    {
        var (kubectlArgs, others) = (new List<string>(), new List<string>());
        for (var i = 0; i < args.Length; i++)
        {
            var name = args[i].Split('=')[0];
            if (!s_optionNames.Contains(name) && name != "--insecure-skip-tls-verify")
                others.Add(args[i]);
            else if (args[i] != name || !s_optionNames.Contains(name))
                kubectlArgs.Add(args[i]);
            else if (++i < args.Length)
                kubectlArgs.Add($"{name}={args[i]}");
            else
                throw new CommandException(ExitCode.Usage, $"{name} needs a value, as for kubectl");
        }
        return (new Kubectl([.. kubectlArgs]), [.. others]);
    }

    /// <param name="captureStderr">Whether standard error is redirected too.</param>
    /// <param name="ignoresInterrupt">Whether it survives Ctrl-C, so that the caller can end it in order.</param>
    /// <exception cref="CommandException">kubectl can't be started.</exception>
    public Process Start(IEnumerable<string> arguments, bool captureStdout, bool hasInput = false, bool captureStderr = false, bool ignoresInterrupt = false)
    {
        try
        {
            var start = new ProcessStartInfo("kubectl", [.. options, .. arguments])
            {
                RedirectStandardOutput = captureStdout, RedirectStandardInput = hasInput, RedirectStandardError = captureStderr,
            };
            return Process.Start(ignoresInterrupt ? Interrupts.Ignoring(start) : start)!;
        }
        catch (Win32Exception e)
        {
            throw new CommandException(ExitCode.Unreachable, $"kubectl can't be started: {e.Message}", e);
        }
    }

    /// <summary>Runs kubectl and waits for it to exit.</summary>
    /// <returns>Its standard output.</returns>
    /// <exception cref="CommandException">It failed or timed out; the message is kubectl's.</exception>
    public async Task<string> ReadAsync(IReadOnlyList<string> arguments, CancellationToken cancellationToken, string? input = null)
    {
        var (exitCode, output, error) = await TryRunAsync(arguments, cancellationToken, input);
        return exitCode == 0 ? output : throw new CommandException(ExitCode.Unreachable, error.Split('\n'));
    }

    /// <summary>Like <see cref="ReadAsync"/>, for a command whose output is needed even if it fails.</summary>
    public async Task<(int ExitCode, string Output, string Error)> TryRunAsync(
        IReadOnlyList<string> arguments, CancellationToken cancellationToken, string? input = null)
    {
        using var output = new MemoryStream();
        var (exitCode, error) = await RunAsync(arguments, input, output, cancellationToken);
        return (exitCode, Encoding.UTF8.GetString(output.GetBuffer().AsSpan(0, (int)output.Length)), error);
    }

    /// <summary>Like <see cref="ReadAsync"/>, for large or binary output. The file is deleted on failure.</summary>
    public async Task SaveAsync(IReadOnlyList<string> arguments, string file, CancellationToken cancellationToken)
    {
        await using var output = File.Create(file);
        if (await RunAsync(arguments, null, output, cancellationToken) is (not 0, var error))
        {
            File.Delete(file);
            throw new CommandException(ExitCode.Unreachable, error.Split('\n'));
        }
    }

    private async Task<(int ExitCode, string Error)> RunAsync(
        IReadOnlyList<string> arguments, string? input, Stream output, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_timeout);
        using var process = Start(arguments, captureStdout: true, hasInput: true, captureStderr: true);
        try
        {
            var error = process.StandardError.ReadToEndAsync(deadline.Token);
            await Task.WhenAll(WriteStdinAsync(process, Encoding.UTF8.GetBytes(input ?? "")),
                process.StandardOutput.BaseStream.CopyToAsync(output, deadline.Token), error);
            await process.WaitForExitAsync(deadline.Token);
            // Ctrl-C also reaches kubectl, which may exit before this process has handled the signal.
            cancellationToken.ThrowIfCancellationRequested();
            return (process.ExitCode, (await error).Trim() is { Length: > 0 } text ? text : $"kubectl {arguments[0]} ended with exit code {process.ExitCode}");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return (-1, $"kubectl {arguments[0]} did not end within {s_timeout.TotalMinutes:0} min");
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }

    /// <summary>Writes all of a process's standard input, and closes it.</summary>
    public static async Task WriteStdinAsync(Process process, byte[] input)
    {
        try
        {
            await using var stdin = process.StandardInput.BaseStream;
            await stdin.WriteAsync(input);
        }
        catch (IOException)
        {
            // The process has already exited and printed the reason.
        }
    }
}
