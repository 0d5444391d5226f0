using Fabric.FlowRecords;

namespace Fabric.Cli.Tests;

/// <summary>The other commands understand the names of <c>fabric why</c>, on two nodes' journals.</summary>
[Trait("Feature", "diagnosis")]
public sealed class SharedNameTests : WorkloadIncidentTestBase
{
    [Theory]
    [InlineData("trace deploy/web sts/db:5432 -n shop", $"shop/{Client} → shop/db-0, tcp port 5432")]
    [InlineData("trace shop/web db-0", $"shop/{Client} → shop/db-0, ping")]
    [InlineData("trace deploy/web svc/db --default-namespace shop", $"shop/{Client} → 10.96.0.9, tcp port 80")]
    [InlineData("explain drop node/node-a shop/pod/db-0 -o json", "10.244.1.2")]
    [InlineData("observe deploy/web -n shop", "shop/db-0")]
    [InlineData("observe sts/db:5432 -A", "shop/db-0")]
    [InlineData("observe sts/web -n shop", "no flow record matches")]
    [InlineData("observe --pod web", "shop/db-0")]
    [InlineData("events svc/db -n shop", "shop/db-0")]
    [InlineData("timeline shop/svc/db", "shop/db-0")]
    [InlineData("explain port svc/db -n shop", "shop/db-0")]
    [InlineData("ports sts/db -A", "node-b:")]
    [InlineData("ports -n bank", "no matching pod is attached in namespace bank")]
    [InlineData("policies db -n shop", "NetworkPolicy shop/lock")]
    [InlineData("diff 2026-05-04T02:00:30Z --pod deploy/web -n shop", $"shop/{Successor}")]
    [Trait("Tier", "release")]
    public async Task A_command_finds_what_a_name_refers_to(string line, string expected)
    {
        await RecordServiceAsync(DbService, Ready(Flow.Target));
        Attempt(TrafficOutcome.Unanswered, NodeA);
        await LockAsync();
        if (line.StartsWith("diff", StringComparison.Ordinal))
            await StartAsync(NodeA, Successor);

        var run = await RunAsync(line);

        Assert.True(run.Stdout.Contains(expected, StringComparison.Ordinal), $"{run}");
    }

    [Theory]
    [InlineData("observe sts/db -A")]
    [InlineData("observe sts/db -n shop")]
    public async Task A_workload_is_found_by_its_pod_names_in_records_that_name_no_workload(string line)
    {
        Record(TrafficOutcome.Unanswered, 1, Flow with { Target = Flow.Target with { Workload = Flow.Target.Pod } });

        var run = await RunAsync(line);

        Assert.True(run.Stdout.Contains("shop/db-0", StringComparison.Ordinal), $"{run}");
    }

    [Fact]
    public async Task A_pod_in_a_namespace_that_is_named_like_a_kind_comes_first()
    {
        await NodeA.AttachAsync("deploy/web");
        await NodeB.AttachAsync("services/db");

        var run = await RunAsync("trace deploy/web services/db --default-namespace shop");
        var ports = await RunAsync("ports services/db");

        Assert.True(run.Stdout.Contains("deploy/web → services/db, ping", StringComparison.Ordinal), $"{run}");
        Assert.Contains("services/db", ports.Stdout, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("trace svc/db deploy/web -n shop", 2, "SRC 'svc/db' is a Service: name a pod (shop/web-0), a workload (deploy/web), a node")]
    [InlineData("events svc/db", 1, "no Service default/db is known")]
    [InlineData("events svc/db -A", 2, "svc/db can't be looked up in all namespaces")]
    [InlineData("trace web db -A", 2, "'web' can't be looked up in all namespaces")]
    [InlineData("trace deploy/wbe sts/db -n shop", 1, "Did you mean shop/web?")]
    [InlineData("ports -A --node deploy/web", 2, "'deploy/web' is not a node")]
    public async Task A_name_that_makes_no_sense_is_explained(string line, int exitCode, string message)
    {
        var run = await RunAsync(line);

        Assert.True(run.ExitCode == exitCode && run.Stderr.Contains(message, StringComparison.Ordinal), $"{run}");
    }

    private Task<CliRun> RunAsync(string line) =>
        CliBinary.RunAsync("/nonexistent.sock", [.. line.Split(' '), "--journal", NodeA.Path, "--journal", NodeB.Path]);
}
