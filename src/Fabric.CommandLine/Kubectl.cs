using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text;

namespace Fabric.CommandLine;

/// <summary>Runs kubectl with the options by which the user has chosen cluster and identity.</summary>
public sealed class Kubectl(ImmutableArray<string> options)
{
    /// <summary>Those of kubectl's global options that take a value and concern the connection. No command of Fabric has one of these names.</summary>
    private static readonly string[] s_names =
    [
        "--kubeconfig", "--context", "--cluster", "--user", "--server", "--token", "--as", "--as-group", "--as-uid", "--certificate-authority",
        "--client-certificate", "--client-key", "--tls-server-name", "--request-timeout",
    ];

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(5);

    /// <summary>Takes kubectl's options out of the arguments, wherever they stand.</summary>
    /// <exception cref="CommandException">One has no value.</exception>
    public static (Kubectl Kubectl, string[] Others) From(string[] args)
    {
        var (own, others) = (new List<string>(), new List<string>());
        for (var i = 0; i < args.Length; i++)
        {
            var name = args[i].Split('=')[0];
            if (!s_names.Contains(name) && name != "--insecure-skip-tls-verify")
                others.Add(args[i]);
            else if (args[i] != name || !s_names.Contains(name))
                own.Add(args[i]);
            else if (++i < args.Length)
                own.Add($"{name}={args[i]}");
            else
                throw new CommandException(ExitCode.Usage, $"{name} needs a value, as for kubectl");
        }
        return (new Kubectl([.. own]), [.. others]);
    }

    /// <param name="isQuiet">Whether standard error is redirected too.</param>
    /// <exception cref="CommandException">There is no kubectl.</exception>
    public Process Start(IEnumerable<string> arguments, bool redirected, bool hasInput = false, bool isQuiet = false)
    {
        try
        {
            return Process.Start(new ProcessStartInfo("kubectl", [.. options, .. arguments])
            {
                RedirectStandardOutput = redirected, RedirectStandardInput = hasInput, RedirectStandardError = isQuiet,
            })!;
        }
        catch (Win32Exception e)
        {
            throw new CommandException(ExitCode.Unreachable, $"kubectl can't be started: {e.Message}", e);
        }
    }

    /// <summary>Runs kubectl to its end.</summary>
    /// <returns>Its standard output.</returns>
    /// <exception cref="CommandException">It failed or timed out; the message is kubectl's.</exception>
    public async Task<string> ReadAsync(IReadOnlyList<string> arguments, CancellationToken cancellationToken, string? input = null)
    {
        var (exitCode, output, error) = await TryAsync(arguments, cancellationToken, input);
        return exitCode == 0 ? output : throw new CommandException(ExitCode.Unreachable, error);
    }

    /// <summary>Like <see cref="ReadAsync"/>, for a command whose output counts although it fails.</summary>
    public async Task<(int ExitCode, string Output, string Error)> TryAsync(
        IReadOnlyList<string> arguments, CancellationToken cancellationToken, string? input = null)
    {
        using var output = new MemoryStream();
        var (exitCode, error) = await RunAsync(arguments, input, output, cancellationToken);
        return (exitCode, Encoding.UTF8.GetString(output.GetBuffer().AsSpan(0, (int)output.Length)), error);
    }

    /// <summary>Like <see cref="ReadAsync"/>, for large or binary output. After a failure there is no file.</summary>
    public async Task SaveAsync(IReadOnlyList<string> arguments, string file, CancellationToken cancellationToken)
    {
        await using var output = File.Create(file);
        if (await RunAsync(arguments, null, output, cancellationToken) is (not 0, var error))
        {
            File.Delete(file);
            throw new CommandException(ExitCode.Unreachable, error);
        }
    }

    private async Task<(int ExitCode, string Error)> RunAsync(
        IReadOnlyList<string> arguments, string? input, Stream output, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_timeout);
        using var process = Start(arguments, redirected: true, hasInput: true, isQuiet: true);
        try
        {
            var error = process.StandardError.ReadToEndAsync(deadline.Token);
            await Task.WhenAll(WriteAsync(process, Encoding.UTF8.GetBytes(input ?? "")),
                process.StandardOutput.BaseStream.CopyToAsync(output, deadline.Token), error);
            await process.WaitForExitAsync(deadline.Token);
            // Ctrl-C reaches kubectl too, which may end before this process has handled the signal.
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
    public static async Task WriteAsync(Process process, byte[] input)
    {
        try
        {
            await using var stdin = process.StandardInput.BaseStream;
            await stdin.WriteAsync(input);
        }
        catch (IOException)
        {
            // It has ended already, and has said why.
        }
    }
}
