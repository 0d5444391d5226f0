using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.Demo.Playground;

/// <summary>Starts and removes the playground, from outside.</summary>
/// <remarks>
/// The <see cref="Supervisor"/> runs in mount, network and process namespaces of its own, as the tests do. So the machine gets no interface, route or
/// mount, and when the first process is killed the kernel removes everything except files and cgroups.
/// </remarks>
internal sealed class Launcher(PlaygroundFolder folder, Report report)
{
    /// <summary>Only the first process keeps descriptor 9, which is <see cref="Supervisor.MachineNetwork"/>.</summary>
    private const string Script = """
        echo $$ >"$1"
        log=$2 isolate=$3
        shift 3
        exec unshare --mount --propagation slave --net --pid --fork --kill-child --mount-proc "$isolate" /dev/null sh -c 'exec "$@" 9<&-' sh "$@" \
          9</proc/self/ns/net </dev/null 2>"$log"
        """;

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    public bool IsRunning => FindProcess() is not null;

    /// <returns>The exit code.</returns>
    public async Task<int> StartAsync(CancellationToken cancellationToken)
    {
        if (IsRunning)
            return ReportRunning();
        if (PlaygroundTools.Missing is { } missing)
        {
            report.Failed($"The playground can't start: {missing}.");
            return 1;
        }

        await RemoveAsync();
        try
        {
            report.Heading("Starting the playground");
            using var supervisor = Launch();
            if (await RelayProgressAsync(supervisor).WaitAsync(cancellationToken))
                return File.Exists(folder.ReadyFile) ? 0 : 1;
            report.Failed($"The playground has ended during its start:\n{await File.ReadAllTextAsync(folder.Log, cancellationToken)}");
            await RemoveAsync();
            return 1;
        }
        catch (OperationCanceledException)
        {
            report.Line("\nStopped.");
            await RemoveAsync();
            return 130;
        }
    }

    /// <summary>Removes the playground in any state, also what is left after it was killed.</summary>
    /// <returns>Whether there was anything.</returns>
    public async Task<bool> RemoveAsync()
    {
        if (!Directory.Exists(folder.Root))
            return false;
        await report.DoAsync("removing the playground", () => Task.Run(() =>
        {
            // Its child is the first process of the namespace, and ends only after all others have.
            if (FindProcess() is { } pid)
                Belongings.Kill([.. LabProcess.ChildrenOf(pid), pid]);
            if (Directory.Exists(folder.Lab))
                LabContainerdRemains.RemoveAllIn(folder.Lab);
            Directory.Delete(folder.Root, recursive: true);
        }));
        return true;
    }

    /// <summary>Copies the supervisor's output until its start has succeeded or failed.</summary>
    /// <returns>False if it has ended before.</returns>
    private static async Task<bool> RelayProgressAsync(Process supervisor)
    {
        var buffer = new char[4096];
        while (await supervisor.StandardOutput.ReadAsync(buffer) is var count and > 0)
        {
            var parts = new string(buffer, 0, count).Split(Supervisor.EndOfStart);
            await Console.Out.WriteAsync(parts[0]);
            if (parts.Length > 1)
                return true;
        }
        return false;
    }

    private int ReportRunning()
    {
        if (!File.Exists(folder.ReadyFile))
        {
            report.Line("A playground is running whose start has failed or is not finished. Remove it first: make down");
            return 1;
        }
        report.Line($"""
            The playground is already running. To use it:

              {folder.ExportLine}
              kubectl fabric ui    # prints a new link to the web UI

            To start a new one, remove it first: make down
            """);
        return 0;
    }

    private Process Launch()
    {
        // mkdir fails if another user has made the folder meanwhile, and sets the mode whatever the umask is.
        LabCommand.Run("mkdir", "--mode=755", folder.Root, folder.Commands);
        Directory.CreateDirectory(folder.Lab, OwnerOnly);
        // In a session of its own, it outlives the terminal.
        var process = Process.Start(new ProcessStartInfo("setsid",
        [
            "sh", "-ec", Script, "sh", folder.PidFile, folder.Log, Path.Combine(LabCheckout.Root, "scripts", "test-isolated.sh"),
            .. PlaygroundTools.ThisProgram, Supervisor.Option, folder.Root,
        ]) { RedirectStandardOutput = true, Environment = { ["TMPDIR"] = folder.Lab } })!;
        LabWait.Until(() => process.HasExited || IsRunning, "the playground's first process runs");
        return process;
    }

    /// <summary>After a reboot, the pid may be another program's.</summary>
    private int? FindProcess() => File.Exists(folder.PidFile) && int.TryParse(File.ReadAllText(folder.PidFile), out var pid)
        && LabProcess.Read(pid, "cmdline")?.EndsWith($"\0{Supervisor.Option}\0{folder.Root}\0", StringComparison.Ordinal) == true ? pid : null;
}
