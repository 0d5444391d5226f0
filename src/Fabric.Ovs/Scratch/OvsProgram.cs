using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Fabric.Ovs.Scratch;

/// <summary>Runs Open vSwitch's programs, with all their files in one folder.</summary>
internal static class OvsProgram
{
    private static readonly string[] Folders = ["/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/local/bin", "/sbin", "/bin"];

    private static readonly string[] Variables = ["OVS_RUNDIR", "OVS_LOGDIR", "OVS_DBDIR", "OVS_SYSCONFDIR"];

    /// <summary>The absolute path of the first of these files that exists.</summary>
    internal static string Find(params IEnumerable<string> candidates)
    {
        var all = candidates.ToArray();
        return all.FirstOrDefault(File.Exists) ?? throw new ScratchSwitchException(
            $"Open vSwitch is not installed here: found none of {string.Join(", ", all)}") { IsNotInstalled = true };
    }

    /// <summary>Runs a program until it exits. A daemon with <c>--detach</c> returns once it listens on its sockets.</summary>
    internal static async Task RunAsync(string folder, string program, string[] arguments, CancellationToken cancellation)
    {
        var start = new ProcessStartInfo(Find(Folders.Select(directory => Path.Combine(directory, program))), arguments)
        {
            RedirectStandardError = true,
        };
        foreach (var variable in Variables) start.Environment[variable] = folder;
        using var process = Start(start);
        try
        {
            var error = await process.StandardError.ReadToEndAsync(cancellation).ConfigureAwait(false);
            await process.WaitForExitAsync(cancellation).ConfigureAwait(false);
            if (process.ExitCode != 0)
                throw new ScratchSwitchException($"{start.FileName} ended with exit code {process.ExitCode}: {error.Trim()}");
        }
        catch (OperationCanceledException)
        {
            // Kill the whole tree: a daemon that it has forked has no pid file yet.
            process.Kill(entireProcessTree: true);
            throw;
        }
    }

    internal static Task StartDaemonAsync(string folder, string program, string[] arguments, CancellationToken cancellation) => RunAsync(
        folder, program,
        [
            .. arguments, $"--pidfile={PidFile(folder, program)}", $"--log-file={folder}/{program}.log", "-vconsole:off", "-vsyslog:off",
            "--no-chdir", "--detach",
        ],
        cancellation);

    /// <summary>The pid of a daemon of this folder; null if it does not run.</summary>
    internal static int? PidOf(string folder, string program)
    {
        try
        {
            var pid = int.Parse(File.ReadAllText(PidFile(folder, program)).Trim(), NumberStyles.None, CultureInfo.InvariantCulture);
            // The pid may belong to another process by now. Our daemon has the folder in its arguments.
            var arguments = File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/cmdline"));
            return arguments.Contains(PidFile(folder, program), StringComparison.Ordinal) ? pid : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException)
        {
            return null;
        }
    }

    /// <summary>SIGKILLs a daemon of this folder, if it runs.</summary>
    internal static void Kill(string folder, string program)
    {
        if (PidOf(folder, program) is not { } pid) return;
        try
        {
            using var process = Process.GetProcessById(pid);
            process.Kill();
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            // The process has already exited.
        }
    }

    private static Process Start(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception exception)
        {
            throw new ScratchSwitchException($"{start.FileName} can't be started: {exception.Message}", exception);
        }
    }

    private static string PidFile(string folder, string program) => $"{folder}/{program}.pid";
}
