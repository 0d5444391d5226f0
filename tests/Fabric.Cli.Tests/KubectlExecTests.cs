using Fabric.CommandLine;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

public sealed class KubectlExecTests
{
    private const string Report = """{"results": [], "underlay": null}""", Failed = "command terminated with exit code 1";

    [Theory]
    [InlineData(0, "kubectl exec ended with exit code 0")]
    [InlineData(1, "error: unexpected EOF")]
    [InlineData(1, "error: Internal error occurred: error reading from error stream: connection reset by peer")]
    public void An_answer_that_is_cut_anywhere_is_a_broken_stream(int exitCode, string error)
    {
        for (var length = 0; length < Report.Length; length++)
        {
            var thrown = Assert.Throws<CommandException>(() => KubectlExec.ParseAnswer((exitCode, Report[..length], error), CheckJson.Default.NodeReport));

            Assert.Equal(ExitCode.Unreachable, thrown.ExitCode);
        }
    }

    [Theory]
    [InlineData(Report, Failed, true)]
    [InlineData("", $"fabric: no agent\n{Failed}", false)]
    [InlineData("", "error: unable to upgrade connection: container not found (\"fabric-node\")", false)]
    [InlineData("", "Error from server: error dialing backend: no route to host", false)]
    public void A_command_that_fails_or_is_not_started_is_a_finding(string output, string error, bool hasAnswer) =>
        Assert.Equal(hasAnswer, KubectlExec.ParseAnswer((1, output, error), CheckJson.Default.NodeReport).Answer is not null);
}
