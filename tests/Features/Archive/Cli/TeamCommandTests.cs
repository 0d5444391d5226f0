using Fabric.CommandLine;

namespace Fabric.Cli.Tests;

/// <summary>A team's command line runs on the server, and must reach neither its files nor other namespaces.</summary>
[Trait("Feature", "archive")]
public sealed class TeamCommandTests
{
    private static readonly TeamScope s_team = new("shop", new DateTimeOffset(2026, 5, 4, 0, 0, 0, TimeSpan.Zero), TimeSpan.FromDays(7));

    [Theory]
    [InlineData("", "you can run domains, observe, policies, policy suggest, what-if, why")]
    [InlineData("events", "you can run")]
    [InlineData("relay", "you can run")]
    [InlineData("check", "you can run")]
    [InlineData("journal export copy", "you can run")]
    [InlineData("node remove a", "you can run")]
    [InlineData("why -A", "--all-namespaces is not available")]
    [InlineData("observe web -A", "--all-namespaces is not available")]
    [InlineData("policies -A", "--all-namespaces is not available")]
    [InlineData("why --journal journal.db", "--journal is not available")]
    [InlineData("--admin-socket other observe", "--admin-socket is not available")]
    [InlineData("what-if --admin-socket=other --input", "--admin-socket is not available")]
    [InlineData("what-if -f policy.yaml", "--filename is not available")]
    [InlineData("observe -n other", "this query is limited to namespace shop")]
    [InlineData("policy suggest -nother", "this query is limited to namespace shop")]
    [InlineData("why web db --since #5", "give --since and --until a time")]
    [InlineData("policies --at #5", "give --at a time")]
    [InlineData("why @policy.yaml", "'@policy.yaml' is not a pod")]
    [InlineData("observe --since 8d", "at most 168 hours")]
    [InlineData("domains --at 2026-05-03T00:00:00Z", "was created at 2026-05-04")]
    public async Task What_a_team_may_not_ask_is_refused(string arguments, string reason)
    {
        var refusal = await Assert.ThrowsAsync<CommandException>(
            () => TeamCommand.RunAsync(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries), s_team));
        Assert.Equal(ExitCode.Usage, refusal.ExitCode);
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }
}
