using System.Text.Json;
using Fabric.History.Tests;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>What operators see of policies; a journal and no agent.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyTests : IAsyncLifetime
{
    private readonly WrittenClock _clock = new();
    private WrittenNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await WrittenNode.MakeAsync(1, _clock);
        foreach (var pod in (string[])["web", "db", "client", "cache", "new"])
            await _node.AttachAsync($"default/{pod}");
        await _node.ChangePoliciesAsync(SamplePolicies.All);
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Theory]
    [InlineData("policies")]
    [InlineData("policies", "default/client")]
    [InlineData("policies", "ClusterNetworkPolicy/lockdown", "--verbose")]
    [InlineData("policies", "default/shut")]
    [InlineData("policies", "default/web")]
    public async Task Policies_are_shown_as_the_node_applies_them(params string[] arguments)
    {
        var run = await AskAsync(arguments);

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Golden.Check(string.Join(' ', arguments), run.Stdout);
    }

    [Theory]
    [InlineData("explain drop by a policy", 0, "explain", "drop", "default/cache", "default/db", "--port", "5432")]
    [InlineData("trace to a denied port", 1, "trace", "default/web", "default/db", "--port", "80")]
    [InlineData("why a policy", 1, "why", "default/cache", "default/db", "--port", "5432", "--since", "2026-05-04T02:00:00.021Z", "-v")]
    public async Task A_drop_is_explained_by_the_policy_that_asks_for_it(string golden, int exitCode, params string[] arguments)
    {
        var run = await AskAsync(arguments);

        Assert.Equal((exitCode, ""), (run.ExitCode, run.Stderr));
        Golden.Check(golden, run.Stdout);
    }

    [Fact]
    public async Task The_past_has_the_policies_of_its_time()
    {
        var whole = _node.State.Ordering;
        await _node.ChangePoliciesAsync(new PoliciesChanged("NetworkPolicy default/db was deleted", [], [1, 2, 8], [], [SamplePolicies.Admins], [], ["default/db"]));

        var now = Answer(await AskAsync("policies", "default/db", "-o", "json"));
        var before = Answer(await AskAsync("policies", "default/db", "-o", "json", "--at", $"#{whole}"));

        Assert.Empty(now.Pods);
        Assert.Equal("default/db", Assert.Single(before.Pods).Key);
        Assert.Equal([1u, 2, 3, 4, 8], before.Rules.Select(r => r.Id));
    }

    private Task<CliRun> AskAsync(params string[] arguments) => CliBinary.RunAsync("/nonexistent.sock", [.. arguments, "--journal", _node.Path]);

    private static PoliciesResult Answer(CliRun run) => JsonSerializer.Deserialize(run.Stdout, PolicyResultJson.Default.PoliciesResult)!;
}
