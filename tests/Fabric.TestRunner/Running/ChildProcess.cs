using System.Diagnostics;
using System.Globalization;
using Fabric.Lab;

namespace Fabric.TestRunner;

/// <summary>Runs a program in the root of the checkout. Cancellation kills it with all its children.</summary>
internal static class ChildProcess
{
    /// <summary>Its standard error goes to the runner's, so that it can show progress.</summary>
    public static Task<(int ExitCode, string Output)> CaptureAsync(IReadOnlyList<string> command, CancellationToken cancellationToken) =>
        RunAsync(new ProcessStartInfo(command[0], command.Skip(1)) { RedirectStandardOutput = true }, cancellationToken);

    /// <summary>All its output goes to the runner's standard error.</summary>
    public static async Task<bool> SucceedsAsync(IReadOnlyList<string> command, CancellationToken cancellationToken) =>
        (await RunAsync(new ProcessStartInfo("sh", ["-c", "exec \"$@\" >&2", "sh", .. command]), cancellationToken)).ExitCode == 0;

    /// <param name="environment">All its variables.</param>
    /// <returns>Its exit code, and the processor time of all its processes that were waited for.</returns>
    public static async Task<(int ExitCode, TimeSpan ProcessorTime)> LogAsync(
        IReadOnlyList<string> command, IReadOnlyDictionary<string, string> environment, string logFile, CancellationToken cancellationToken)
    {
        // Standard output gets only the seconds in user mode and in the kernel. The shell outlives a signal to the whole process
        // group, because cancellation finds the job's processes through it.
        const string Timed = """trap : INT TERM HUP; TIMEFORMAT='%U %S'; { time { "$@"; } >"$0" 2>&1; } 2>&1""";
        var start = new ProcessStartInfo("bash", ["-c", Timed, logFile, .. command]) { RedirectStandardOutput = true };
        start.Environment.Clear();
        foreach (var (name, value) in environment)
            start.Environment[name] = value;
        var (exitCode, times) = await RunAsync(start, cancellationToken);
        var seconds = times.Split(' ', StringSplitOptions.RemoveEmptyEntries).Sum(time => double.Parse(time, CultureInfo.InvariantCulture));
        return (exitCode, TimeSpan.FromSeconds(seconds));
    }

    private static async Task<(int ExitCode, string Output)> RunAsync(ProcessStartInfo start, CancellationToken cancellationToken)
    {
        (start.WorkingDirectory, start.RedirectStandardInput) = (LabCheckout.Root, true);
        using var process = Process.Start(start)!;
        process.StandardInput.Close();
        await using (cancellationToken.Register(() => process.Kill(entireProcessTree: true)))
        {
            var output = start.RedirectStandardOutput ? await process.StandardOutput.ReadToEndAsync(CancellationToken.None) : "";
            await process.WaitForExitAsync(CancellationToken.None);
            cancellationToken.ThrowIfCancellationRequested();
            return (process.ExitCode, output.Trim());
        }
    }
}
