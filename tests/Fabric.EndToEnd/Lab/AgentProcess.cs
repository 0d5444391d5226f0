using System.Diagnostics;
using System.Globalization;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>One run of the agent's executable in a node's namespace, its output in a file.</summary>
public sealed class AgentProcess : IDisposable
{
    private readonly Process _process;

    private AgentProcess(Process process)
    {
        _process = process;
        AppDomain.CurrentDomain.ProcessExit += KillAtExit;
    }

    /// <summary>nsenter and sh replace themselves, so this is the agent's own pid.</summary>
    public int Pid => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>Starts the agent; <paramref name="logFile"/> is appended to.</summary>
    /// <param name="program">Another one than this checkout's.</param>
    public static AgentProcess Start(
        LabNamespace at, string logFile, IReadOnlyDictionary<string, string> options, string? program = null)
    {
        var start = new ProcessStartInfo("nsenter")
        {
            ArgumentList =
            {
                $"--net={at.NetnsPath}", "--", "sh", "-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1 </dev/null", "sh", logFile,
                program ?? Shipped.Agent,
            },
        };
        foreach (var (name, value) in options)
        {
            start.ArgumentList.Add("--" + name);
            start.ArgumentList.Add(value);
        }
        var process = Process.Start(start)!;
        // By it the next lab finds an agent whose test was killed.
        File.WriteAllText(Path.ChangeExtension(logFile, ".pid"), process.Id.ToString(CultureInfo.InvariantCulture));
        return new AgentProcess(process);
    }

    /// <summary>SIGKILL, and waits until it is gone.</summary>
    public void Kill()
    {
        if (!_process.HasExited)
            _process.Kill();
        _process.WaitForExit();
    }

    /// <summary>SIGSTOP: it does nothing until <see cref="Resume"/>, and does not know of it afterwards.</summary>
    public void Pause()
    {
        Signal("STOP");
        LabWait.Until(() => LabCommand.Run("ps", "-L", "-o", "state=", "-p", $"{Pid}").All(state => state is 'T' or '\n'), "all threads have stopped");
    }

    public void Resume() => Signal("CONT");

    /// <summary>SIGTERM, and waits until it is gone. Returns its exit code.</summary>
    public int Terminate()
    {
        Signal("TERM");
        return WaitForExit();
    }

    /// <summary>Waits until it ends by itself.</summary>
    public int WaitForExit() => _process.WaitForExit(TimeSpan.FromSeconds(30))
        ? _process.ExitCode
        : throw new InvalidOperationException($"agent {Pid} did not end within 30 s");

    private void Signal(string name)
    {
        if (_process.HasExited)
        {
            var cause = _process.ExitCode > 128 ? $"by signal {_process.ExitCode - 128}" : $"with status {_process.ExitCode}";
            throw new InvalidOperationException($"agent {Pid} ended {cause} at {_process.ExitTime.ToUniversalTime():O}, before SIG{name}");
        }
        LabCommand.Run("kill", $"-{name}", Pid.ToString(CultureInfo.InvariantCulture));
    }

    private void KillAtExit(object? sender, EventArgs e) => Kill();

    public void Dispose()
    {
        AppDomain.CurrentDomain.ProcessExit -= KillAtExit;
        Kill();
        _process.Dispose();
    }
}
