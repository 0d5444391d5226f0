using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>A <c>fabric capture</c> with access to all nodes of a lab, which writes a temporary file.</summary>
internal sealed class RunningCapture : IDisposable
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(90);

    private readonly Process _process;
    private readonly Task<string> _summary;
    private readonly StringBuilder _messages = new();

    private RunningCapture(IReadOnlyList<EndToEndNode> nodes, string arguments)
    {
        var start = FabricTool.StartInfo(nodes[0],
        [
            "capture", .. arguments.Split(' '), "-w", File, "-o", "json", "--duration", "10m",
            .. nodes.Skip(1).Select(node => $"--node-socket={node.Options["admin-socket"]}"),
        ]);
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        _process = Process.Start(start)!;
        _summary = _process.StandardOutput.ReadToEndAsync();
    }

    public string File { get; } = Path.Combine(Path.GetTempPath(), $"fab-t-{Guid.NewGuid():N}.pcapng");

    /// <summary>It captures when this returns.</summary>
    public static async Task<RunningCapture> StartAsync(IReadOnlyList<EndToEndNode> nodes, string arguments)
    {
        var capture = new RunningCapture(nodes, arguments);
        try
        {
            await capture.WaitForMessageAsync("capturing on");
            return capture;
        }
        catch
        {
            capture.Dispose();
            throw;
        }
    }

    public async Task WaitForMessageAsync(string text)
    {
        while (!_messages.ToString().Contains(text, StringComparison.Ordinal))
        {
            _messages.AppendLine(await _process.StandardError.ReadLineAsync().WaitAsync(s_deadline)
                ?? throw new InvalidOperationException($"fabric capture ended without '{text}':\n{_messages}{await _summary}"));
        }
    }

    /// <returns>The summary.</returns>
    public Task<JsonNode> StopAsync(int exitCode = 0)
    {
        LabCommand.Run("kill", "-TERM", $"{_process.Id}");
        return EndAsync(exitCode);
    }

    /// <summary>Waits until it ends by itself.</summary>
    public async Task<JsonNode> EndAsync(int exitCode = 0)
    {
        await _process.WaitForExitAsync().WaitAsync(s_deadline);
        return new ToolRun(_process.ExitCode, await _summary, _messages + await _process.StandardError.ReadToEndAsync()).MustEndWith(exitCode).Json;
    }

    public void Kill() => _process.Kill();

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        System.IO.File.Delete(File);
    }
}
