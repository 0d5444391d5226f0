using System.Text.Json.Nodes;
using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>What <c>fabric why</c> without a destination shows first, and what it folds.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed class SurveyOrderTests : WorkloadIncidentTestBase
{
    [Fact]
    public async Task An_outage_comes_first_although_more_connections_than_are_diagnosed_fail_more_often()
    {
        PassMinutes(5);
        Record(TrafficOutcome.Established, 3, Flow);
        PassMinutes(1);
        Record(TrafficOutcome.Refused, 1, Flow);
        Record(TrafficOutcome.Unanswered, 100, Enumerable.Range(1, 30).Select(host => Flow with { Target = Flows.External($"192.0.2.{host}"), Port = 443 }));

        var text = (await AskAsync()).Stdout;

        Assert.Matches(@"^✗ .* The first affects one that worked at .*02:05:00: shop/db refuses connections to tcp/5432\.\n", text);
        Assert.Contains("! Of 31 connections, only 24 were diagnosed", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_port_scan_is_one_line_and_no_failure()
    {
        Scan(await StartAsync(NodeA, "inventory"));

        var (run, json) = (await AskAsync(), await JsonAsync());

        Assert.Equal(0, run.ExitCode);
        Assert.Equal(["", "Also recorded (--verbose has the details):", "  Port scans: shop/inventory → shop/db (40 ports).", ""], run.Stdout.Split('\n')[1..]);
        Assert.Equal(Enumerable.Repeat("portScan", 24), json["incidents"]!.AsArray().Select(incident => $"{incident!["foldedAs"]}"));
        Assert.Contains("Of 40 connections", $"{json["notes"]}", StringComparison.Ordinal);
        Assert.Matches("refuses connections to tcp/80[^!]*! Of 40 connections", (await AskAsync("--verbose")).Stdout);
    }

    [Fact]
    public async Task A_port_that_the_scanning_client_needs_is_not_folded()
    {
        Scan(Flow.Source);
        Record(TrafficOutcome.Refused, 50, Flow);

        Assert.Matches(@"^✗ .*refuses connections to tcp/5432\.\n[^✗]*\(40 ports\)", (await AskAsync()).Stdout);
    }

    [Fact]
    public async Task A_connection_that_was_always_denied_fails_until_an_outage_displaces_it()
    {
        var telemetry = Flow with { Target = await StartAsync(NodeB, "collector"), Port = 4317 };
        await LockAsync("collector");
        PassMinutes(5);
        Record(TrafficOutcome.Established, 3, Flow);
        RecordDenied(telemetry, 100);
        var alone = await AskAsync();
        Assert.Equal(1, alone.ExitCode);
        Assert.Matches("^✗ .*NetworkPolicy shop/lock denies it", alone.Stdout);

        PassMinutes(1);
        Record(TrafficOutcome.Refused, 1, Flow);

        Assert.Matches(@"^✗ .*shop/db refuses[^✗]*Denied by policies, with no success since .*: shop/web → shop/collector \(tcp/4317\)\.\n$",
            (await AskAsync()).Stdout);
        Assert.Equal("fails, refused 02:06- 1, policy 02:00- 100", await DiagnoseAsync("deploy/web"));
    }

    [Theory]
    [InlineData("web")]
    [InlineData(Successor)]
    public async Task A_new_pod_inherits_the_successes_of_the_one_that_it_replaced(string recordedWorkload)
    {
        var cache = Flow with { Source = await StartAsync(NodeA, "worker"), Target = await StartAsync(NodeB, "cache"), Port = 6379 };
        PassMinutes(5);
        Record(TrafficOutcome.Established, 3, Flow, cache);
        await NodeA.DetachAsync($"shop/{Client}");
        await LockAsync();
        var successor = Flow with { Source = await StartAsync(NodeA, Successor) with { Workload = recordedWorkload } };
        PassMinutes(1);
        RecordDenied(successor);
        Record(TrafficOutcome.Refused, 1, cache);

        Assert.StartsWith("✗ Connections in namespace shop fail for 2 reasons.", (await AskAsync()).Stdout, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2001:db8::1", null, null, true)]
    [InlineData("2001:db8::1", "cdn.example", "cdn.example", true)]
    [InlineData("2001:db8::1", "api.example", "cdn.example", false)]
    [InlineData("192.0.2.2", "cdn.example", "cdn.example", true)]
    [InlineData("192.0.2.2", null, null, false)]
    public async Task A_failure_is_a_fallback_while_another_address_of_the_destination_works(string address, string? name, string? otherName, bool isFallback)
    {
        var working = Flow with { Target = Flows.External("192.0.2.1") with { Domain = otherName }, Port = 443 };
        var failing = working with { Target = Flows.External(address) with { Domain = name } };
        if (failing.Target.Address.IsV6)
            failing = failing with { Source = Flow.Source with { Address = IpAddress.Parse("fd00::11") } };
        PassMinutes(5);
        Record(TrafficOutcome.Unreachable, 3, failing);
        Record(TrafficOutcome.Established, 3, working);
        Assert.Equal(isFallback, (await AskAllAsync()).Contains("Fell back to another address: shop/web → ", StringComparison.Ordinal));

        PassMinutes(1);
        Record(TrafficOutcome.Unreachable, 3, failing);

        Assert.DoesNotContain("Fell back", await AskAllAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_kubelets_probes_are_folded_only_while_the_pod_is_starting()
    {
        var probe = new TrafficFlow(new TrafficEnd(NodeA.PodCidr.At(1), TrafficEndKind.Node, NodeA.Name), Flow.Source, PortRange.Tcp, 8080);
        PassMinutes(0.5);
        Record(TrafficOutcome.Refused, 3, probe);
        Assert.Matches("^No application's[^✗]*Failed only while a pod was starting: node node-a → shop/web", (await AskAsync()).Stdout);

        PassMinutes(2);
        Record(TrafficOutcome.Refused, 3, probe);

        Assert.Matches("^✗ .*shop/web refuses connections to tcp/8080", (await AskAsync()).Stdout);
    }

    [Theory]
    [InlineData(false, "Failed only while a pod was starting")]
    [InlineData(true, "Earlier: ✗")]
    public async Task Waiting_for_a_new_server_is_folded_unless_the_connection_had_worked(bool hadWorked, string expected)
    {
        if (hadWorked)
            Record(TrafficOutcome.Established, 3, Flow);
        PassMinutes(1);
        Record(TrafficOutcome.Refused, 3, Flow);
        PassMinutes(1);
        Record(TrafficOutcome.Established, 3, Flow);

        Assert.Contains(expected, (await AskAsync()).Stdout, StringComparison.Ordinal);
    }

    private void Scan(TrafficEnd scanner)
    {
        PassMinutes(5);
        Record(TrafficOutcome.Refused, 2, Enumerable.Range(8060, 40).Select(port => Flow with { Source = scanner, Port = (ushort)port }));
    }

    private async Task<JsonNode> JsonAsync() => JsonNode.Parse((await AskAsync("-o", "json")).Stdout)!["diagnosis"]!;

    private async Task<string> AskAllAsync() =>
        (await CliBinary.RunAsync("/nonexistent.sock", "why", "-A", "--journal", NodeA.Path, "--journal", NodeB.Path)).Stdout;
}
