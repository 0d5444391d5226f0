using System.Text.Json;
using Fabric.History.Tests;

namespace Fabric.Cli.Tests;

/// <summary>Questions for causes, asked of a journal without an agent.</summary>
public sealed class CauseCommandTests
{
    private const string NoAgent = "/nonexistent.sock";

    [Theory]
    [InlineData("explain", "flow", "ip,nw_src=10.244.1.3", "--at", "2026-05-04T03:02:31Z")]
    [InlineData("explain", "flow", "0xbad")]
    [InlineData("explain", "port", "default/db-0")]
    [InlineData("explain", "ip", "10.244.2.17")]
    [InlineData("explain", "ip", "198.51.100.7")]
    [InlineData("ip", "history", "10.244.1.3")]
    [InlineData("timeline", "default/db-0")]
    [InlineData("timeline", "--correlation", "r2")]
    public async Task A_command_prints_what_its_golden_text_says(params string[] arguments)
    {
        await using var story = await Story.TellAsync();

        var run = await CliBinary.RunAsync(NoAgent, [.. arguments, "--journal", story.Path]);

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Golden.Check(string.Join(' ', arguments).Replace(':', '-').Replace('=', '-').Replace(',', '-'), run.Stdout);
    }

    [Theory]
    [InlineData("flows", "explain", "flow", "ip,nw_src=10.244.1.3")]
    [InlineData("ports", "explain", "port", "default/db-0")]
    [InlineData("findings", "explain", "ip", "10.244.1.3")]
    [InlineData("holders", "ip", "history", "10.244.1.3")]
    [InlineData("runs", "timeline", "default/db-0")]
    public async Task Json_is_one_document_that_says_how_far_it_reaches(string member, params string[] arguments)
    {
        await using var story = await Story.TellAsync();

        var run = await CliBinary.RunAsync(NoAgent, [.. arguments, "--journal", story.Path, "--output", "json"]);

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        using var document = JsonDocument.Parse(run.Stdout);
        Assert.NotEqual(0, document.RootElement.GetProperty(member).GetArrayLength());
        Assert.Equal(1, document.RootElement.GetProperty("asOf").GetProperty("journal").GetProperty("firstOrdering").GetInt64());
    }

    [Theory]
    [InlineData("timeline default/db-0", "timeline sts/db")]
    [InlineData("timeline default/db-0", "timeline 9b8a7c")]
    [InlineData("explain port default/db-0", "explain port db-0 -n default")]
    [InlineData("explain port default/web-0 --at 2026-05-04T03:02:31Z", "explain port default/web --at 2026-05-04T03:02:31Z")]
    [InlineData("events default/web-0", "events sts/web")]
    [InlineData("events default/db-0 --limit 3", "events db -A --limit 3")]
    [InlineData("explain ip 10.244.1.3", "explain ip pod/db-0")]
    [Trait("Tier", "release")]
    public async Task Each_name_of_a_pod_gives_the_same_answer(string qualified, string other)
    {
        await using var story = await Story.TellAsync();

        var runs = await Task.WhenAll(new[] { qualified, other }.Select(line => CliBinary.RunAsync(NoAgent, [.. line.Split(' '), "--journal", story.Path])));

        Assert.NotEqual("", runs[0].Stdout);
        Assert.Equal(runs[0], runs[1]);
    }

    [Theory]
    [InlineData(2, "ADDRESS 'deploy/web' is a workload: name a pod", "explain", "ip", "deploy/web")]
    [InlineData(2, "--port and --proto need a name", "why", "--port", "80")]
    [InlineData(2, "'web-0' can't be looked up in all namespaces", "why", "web-0", "-A")]
    [InlineData(2, "'nw_dst=' does not name a flow", "explain", "flow", "nw_dst=")]
    [InlineData(2, "name either a pod or a request", "timeline")]
    [InlineData(1, "this node had no interface of 'default/none' at that time", "explain", "port", "default/none")]
    [InlineData(1, "the journal has no attachment or detachment of request r99", "timeline", "--correlation", "r99")]
    [InlineData(1, "#9999 is outside the journal at", "explain", "ip", "10.244.1.3", "--at", "#9999")]
    public async Task What_can_not_be_answered_is_said_precisely(int exitCode, string message, params string[] arguments)
    {
        await using var story = await Story.TellAsync();

        var run = await CliBinary.RunAsync(NoAgent, [.. arguments, "--journal", story.Path]);

        Assert.Equal((exitCode, ""), (run.ExitCode, run.Stdout));
        Assert.Contains(message, run.Stderr, StringComparison.Ordinal);
    }
}
