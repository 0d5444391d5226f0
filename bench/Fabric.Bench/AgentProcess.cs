using System.Diagnostics;
using System.Globalization;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>A running agent, and what the kernel says of it.</summary>
internal sealed class AgentProcess : IDisposable
{
    private readonly Process _process;
    private readonly StreamWriter _log;

    public AgentProcess(IReadOnlyList<string> command, string logPath)
    {
        _log = new StreamWriter(logPath, append: true) { AutoFlush = true };
        var start = new ProcessStartInfo(command[0], command.Skip(1)) { RedirectStandardOutput = true, RedirectStandardError = true };
        // As in the manifests and the package.
        start.Environment["MALLOC_ARENA_MAX"] = "1";
        StartedAt = Stopwatch.GetTimestamp();
        _process = Process.Start(start) ?? throw new InvalidOperationException($"{command[0]} did not start");
        AppDomain.CurrentDomain.ProcessExit += Kill;
        _process.OutputDataReceived += Write;
        _process.ErrorDataReceived += Write;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public long StartedAt { get; }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>VmRSS (proc(5)), in bytes.</summary>
    public long ResidentBytes => FieldOf("VmRSS:") * 1024;

    /// <summary>VmHWM: the most it ever was.</summary>
    public long PeakResidentBytes => FieldOf("VmHWM:") * 1024;

    public TimeSpan ProcessorTime
    {
        get
        {
            _process.Refresh();
            return _process.TotalProcessorTime;
        }
    }

    /// <summary>SIGTERM; returns when the agent has ended.</summary>
    public void Terminate()
    {
        LabCommand.Run("/bin/sh", "-c", $"kill -TERM {Id}");
        _process.WaitForExit();
    }

    /// <summary>SIGKILL, as nobody says goodbye in a crash.</summary>
    public void Dispose()
    {
        AppDomain.CurrentDomain.ProcessExit -= Kill;
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _log.Dispose();
    }

    private void Kill(object? sender, EventArgs e) => _process.Kill();

    private long FieldOf(string field) => long.Parse(
        File.ReadLines($"/proc/{_process.Id}/status").First(l => l.StartsWith(field, StringComparison.Ordinal))
            .Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture);

    private void Write(object sender, DataReceivedEventArgs line)
    {
        lock (_log)
        {
            if (line.Data is { } text && _log.BaseStream is { CanWrite: true })
                _log.WriteLine(text);
        }
    }
}
