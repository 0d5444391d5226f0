namespace Fabric.TestRunner.Tests;

public sealed class ChildProcessTests : IDisposable
{
    private readonly string _log = Path.GetTempFileName();

    public void Dispose() => File.Delete(_log);

    [Fact]
    public async Task A_job_has_its_exit_code_its_output_and_the_processor_time_of_its_children()
    {
        // The kernel ends the loop with a signal, after one second of processor time.
        string[] command = ["sh", "-c", "echo out; echo error >&2; (ulimit -t 1; while :; do :; done); exit 3"];

        var (exitCode, processorTime) = await ChildProcess.LogAsync(command, new Dictionary<string, string> { ["PATH"] = "/usr/bin:/bin" }, _log, default);

        Assert.Equal(3, exitCode);
        Assert.StartsWith("out\nerror\n", await File.ReadAllTextAsync(_log), StringComparison.Ordinal);
        Assert.Equal(1, Math.Round(processorTime.TotalSeconds));
    }
}
