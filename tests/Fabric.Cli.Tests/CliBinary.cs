using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.Cli.Tests;

/// <summary>What one run of the command left.</summary>
internal sealed record CliRun(int ExitCode, string Stdout, string Stderr);

/// <summary>Runs the published command.</summary>
internal static class CliBinary
{
    public static string FilePath { get; } = Path.Combine(LabCheckout.Out, "fabric");

    public static Process Start(string socketPath, params string[] arguments) => Start(socketPath, null, arguments);

    private static Process Start(string socketPath, string? journal, string[] arguments, string? program = null)
    {
        var start = new ProcessStartInfo(program ?? FilePath, arguments)
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        start.Environment["FABRIC_ADMIN_SOCKET"] = socketPath;
        start.Environment["TZ"] = "UTC";
        if (journal is not "")
            start.Environment["FABRIC_JOURNAL"] = journal ?? "/nonexistent/journal.db";
        else
            start.Environment.Remove("FABRIC_JOURNAL");
        return Process.Start(start)!;
    }

    public static Task<CliRun> RunAsync(string socketPath, params string[] arguments) => RunWithAsync(socketPath, null, arguments);

    /// <summary>Runs it where no Open vSwitch is installed, as in the agent's container.</summary>
    public static async Task<CliRun> RunWithoutSwitchAsync(params string[] arguments)
    {
        const string Hide = "[ ! -d /usr/share/openvswitch ] || mount -t tmpfs none /usr/share/openvswitch; exec \"$@\"";
        string[] apart = Environment.IsPrivilegedProcess ? ["--mount"] : ["--mount", "--map-root-user"];
        using var process = Process.Start(new ProcessStartInfo("unshare", [.. apart, "sh", "-c", Hide, "sh", FilePath, .. arguments])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var stdout = process.StandardOutput.ReadToEndAsync();
        var stderr = process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        return new CliRun(process.ExitCode, await stdout, await stderr);
    }

    /// <summary>Runs it with the redirections that somebody types after its arguments.</summary>
    public static Task<CliRun> RunInShellAsync(string socketPath, string typed) => EndAsync(Start(socketPath, null, ["-c", $"{FilePath} {typed}"], "sh"));

    /// <param name="journal">What stands for this machine's own journal; empty: nothing names one.</param>
    public static Task<CliRun> RunWithAsync(string socketPath, string? journal, params string[] arguments) => EndAsync(Start(socketPath, journal, arguments));

    private static async Task<CliRun> EndAsync(Process started)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(120));
        using var process = started;
        var stdout = process.StandardOutput.ReadToEndAsync(deadline.Token);
        var stderr = process.StandardError.ReadToEndAsync(deadline.Token);
        await process.WaitForExitAsync(deadline.Token);
        return new CliRun(process.ExitCode, await stdout, await stderr);
    }
}
