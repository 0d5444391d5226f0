using System.Diagnostics;
using System.Globalization;
using Fabric.EndToEnd;
using Fabric.Lab;

namespace Fabric.Browser;

/// <summary>The command <c>fabric ui</c>, as a person starts it in a terminal.</summary>
public sealed class UiCommand : IDisposable
{
    private static readonly TimeSpan s_startsWithin = TimeSpan.FromSeconds(60);

    private readonly Process _process;

    private UiCommand(Process process, Uri link) => (_process, Link) = (process, link);

    /// <summary>What it printed: it works once.</summary>
    public Uri Link { get; }

    public int Pid => _process.Id;

    public static async Task<UiCommand> StartAsync(IEnumerable<string> journals, params string[] options)
    {
        var start = new ProcessStartInfo(Shipped.Tool, ["ui", .. journals.SelectMany(j => new[] { "--journal", j }), .. options])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        };
        start.Environment["TZ"] = "UTC";
        var process = Process.Start(start)!;
        using var deadline = new CancellationTokenSource(s_startsWithin);
        var complaints = process.StandardError.ReadToEndAsync(CancellationToken.None);
        if (await process.StandardOutput.ReadLineAsync(deadline.Token) is { } line)
            return new UiCommand(process, new Uri(line.Trim()));
        throw new InvalidOperationException($"fabric ui ended without a link: {await complaints}");
    }

    /// <summary>Asks it to end, and waits until it has. Ctrl-C does the same, but programs in a script's background ignore that.</summary>
    /// <returns>Its exit code.</returns>
    public int End()
    {
        LabCommand.Run("kill", "-TERM", Pid.ToString(CultureInfo.InvariantCulture));
        return _process.WaitForExit(s_startsWithin) ? _process.ExitCode : throw new InvalidOperationException("fabric ui did not end");
    }

    public void Dispose()
    {
        try
        {
            // After SIGKILL, a scratch Open vSwitch that it has just started would stay.
            if (!_process.HasExited)
                End();
        }
        finally
        {
            _process.Kill();
            _process.WaitForExit();
            _process.Dispose();
        }
    }
}
