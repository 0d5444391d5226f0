using Fabric.CommandLine;

namespace Fabric.Cli.Tests;

public sealed class ExecDownloadTests
{
    private const string Reset = "error: error reading from error stream: next reader: read tcp 10.0.0.2:54020->10.0.0.1:6443: read: connection reset by peer";

    [Theory]
    [InlineData(Reset, 1, 2, true)]
    [InlineData(Reset, 3, 3, false)]
    [InlineData("command terminated with exit code 2", 1, 1, false)]
    public async Task Only_a_broken_stream_is_retried_and_at_most_twice(string error, int failures, int expectedAttempts, bool succeeds)
    {
        var attempts = 0;

        var thrown = await Record.ExceptionAsync(() => ExecDownload.RetryAsync(
            () => ++attempts <= failures ? throw new CommandException(ExitCode.Unreachable, error) : Task.CompletedTask));

        Assert.Equal((expectedAttempts, succeeds ? null : error), (attempts, thrown?.Message));
    }
}
