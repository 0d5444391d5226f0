using System.Globalization;
using System.Text.Json;
using Fabric.History.Tests;

namespace Fabric.Cli.Tests;

/// <summary>What became of a packet, and why; two nodes' journals and no agent.</summary>
public sealed class PacketTests : IAsyncLifetime
{
    /// <summary>Stands for the last moment at which all was well.</summary>
    private const string Whole = "WHOLE";

    private const string Foreign = "table=110, priority=999,ip,nw_dst=10.244.1.12 actions=drop";

    private readonly WrittenClock _clock = new();
    private WrittenNode _a = null!;
    private WrittenNode _b = null!;
    private string _whole = "";

    public async Task InitializeAsync()
    {
        (_a, _b) = (await WrittenNode.MakeAsync(1, _clock), await WrittenNode.MakeAsync(2, _clock));
        await _a.OpenTunnelAsync(_b);
        await _b.OpenTunnelAsync(_a);
        await _a.AttachAsync("default/web");
        await _a.AttachAsync("default/cache");
        await _b.AttachAsync("default/db");
        _whole = _clock.Now.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
        await _b.CloseTunnelAsync(_a);
        await _a.DriftAsync(repaired: false, Foreign);
    }

    public async Task DisposeAsync()
    {
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    [Theory]
    [InlineData("trace across nodes", 0, "trace", "default/web", "default/db", "--port", "5432", "--at", Whole)]
    [InlineData("trace to a foreign flow", 1, "trace", "default/web", "default/cache")]
    [InlineData("explain drop", 0, "explain", "drop", "default/web", "default/db", "--port", "5432")]
    [InlineData("why across nodes", 1, "why", "default/web", "default/db", "--port", "5432", "--since", Whole, "--verbose")]
    [InlineData("why a foreign flow", 1, "why", "default/web", "default/cache", "--since", Whole, "--verbose")]
    [Trait("Tier", "release")]
    public async Task A_question_is_answered_from_two_journals(string golden, int exitCode, params string[] arguments)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", [.. arguments.Select(a => a == Whole ? _whole : a), "--journal", _a.Path, "--journal", _b.Path]);

        Assert.Equal((exitCode, ""), (run.ExitCode, run.Stderr));
        Golden.Check(golden, run.Stdout);
    }

    [Fact]
    public async Task Without_an_Open_vSwitch_a_drop_is_explained_all_the_same()
    {
        var drop = await CliBinary.RunWithoutSwitchAsync("explain", "drop", "default/web", "default/cache", "--journal", _a.Path);
        var replay = await CliBinary.RunWithoutSwitchAsync("replay", "--into", "ovs", "--journal", _a.Path);

        Assert.Equal(0, drop.ExitCode);
        Assert.Contains(Foreign, drop.Stdout, StringComparison.Ordinal);
        // Nothing can be installed in the agent's container.
        Assert.DoesNotContain("package", drop.Stderr, StringComparison.Ordinal);
        Assert.Equal(1, replay.ExitCode);
        Assert.Contains("Copy the journal to a host that has Open vSwitch: fabric journal export", replay.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Programs_read_the_same()
    {
        var trace = await CliBinary.RunAsync("/nonexistent.sock", "trace", "default/web", "default/cache", "--journal", _a.Path, "-o", "json");
        var why = await CliBinary.RunAsync(
            "/nonexistent.sock", "why", "default/web", "default/cache", "--since", _whole, "--journal", _a.Path, "-o", "json");

        using var traced = JsonDocument.Parse(trace.Stdout);
        using var told = JsonDocument.Parse(why.Stdout);
        Assert.False(traced.RootElement.GetProperty("isAnswered").GetBoolean());
        Assert.Equal(Foreign, traced.RootElement.GetProperty("packet").GetProperty("hops")[0].GetProperty("steps").EnumerateArray().Last()
            .GetProperty("flow").GetString());
        var incident = told.RootElement.GetProperty("diagnosis").GetProperty("incidents").EnumerateArray().Single();
        Assert.Equal("node-a", incident.GetProperty("events").GetProperty("node").GetString());
    }

    [Fact]
    public async Task A_pod_of_another_node_is_to_be_looked_for_in_that_nodes_journal()
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", "trace", "default/web", "default/db", "--journal", _a.Path);
        var why = await CliBinary.RunAsync("/nonexistent.sock", "why", "default/web", "default/db", "--journal", _a.Path);

        Assert.Equal((1, ""), (run.ExitCode, run.Stderr));
        Assert.Contains("default/db is not attached to node-a\n  to find a pod of another node, add --all-nodes, or --journal FILE for each node\n",
            run.Stdout, StringComparison.Ordinal);
        Assert.Equal((1, ""), (why.ExitCode, why.Stdout));
        Assert.EndsWith("It may be on node-b: its journal was not given; add it with --journal. Check the name, -n and --since.\n", why.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_came_after_the_end_of_the_time_does_not_count()
    {
        string[] question = ["why", "default/web", "default/db", "--port", "5432", "--journal", _a.Path, "--journal", _b.Path];

        var whole = await CliBinary.RunAsync("/nonexistent.sock", [.. question, "--since", "2026-05-04T00:00:00Z", "--until", _whole, "--verbose"]);
        var none = await CliBinary.RunAsync("/nonexistent.sock", [.. question, "--since", _whole, "--until", "2026-05-04T00:00:00Z"]);

        Assert.Equal((0, ""), (whole.ExitCode, whole.Stderr));
        Assert.StartsWith("? default/web is allowed to reach default/db", whole.Stdout, StringComparison.Ordinal);
        Assert.DoesNotContain("tunnel to node-a closed", whole.Stdout, StringComparison.Ordinal);
        Assert.Equal((2, ""), (none.ExitCode, none.Stdout));
        Assert.Contains($"from {_whole} to", none.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_Open_vSwitch_that_is_not_there_is_no_difference()
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", "verify", "--journal", _a.Path, "--ovs-db", "unix:/nonexistent/db.sock");

        Assert.Equal((3, ""), (run.ExitCode, run.Stdout));
        Assert.Contains("unix:/nonexistent/db.sock", run.Stderr, StringComparison.Ordinal);
        Assert.Contains("there is no such socket", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_place_in_one_journal_is_no_moment_of_two()
    {
        foreach (var question in (string[][])[["trace", "--at"], ["why", "--since"]])
        {
            var run = await CliBinary.RunAsync("/nonexistent.sock",
                question[0], "default/web", "default/db", question[1], "#5", "--journal", _a.Path, "--journal", _b.Path);

            Assert.Equal((2, "fabric: #5 is the number of an event in one journal: with several journals, give a time\n"), (run.ExitCode, run.Stderr));
        }
    }

    [Theory]
    [InlineData("default/svc/web", "default/cache")]
    [InlineData("default/web", "10.244.1.300")]
    [InlineData("default/web", "default/cache", "--proto", "icmp", "--port", "80")]
    [InlineData("default/web", "default/cache", "--new", "--established")]
    [InlineData("default/web", "default/cache", "--at", "noon")]
    public async Task A_question_that_makes_no_packet_is_code_2_and_explained(params string[] arguments)
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", ["trace", .. arguments, "--journal", _a.Path]);

        Assert.Equal((2, ""), (run.ExitCode, run.Stdout));
        Assert.StartsWith("fabric: ", run.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Why_does_not_begin_with_a_failure_for_the_time_before_a_pod_existed()
    {
        await _a.AttachAsync("default/late");
        string[] question = ["why", "default/web", "default/late", "--since", _whole, "--journal", _a.Path];

        var (table, json) =
            (await CliBinary.RunAsync("/nonexistent.sock", question), await CliBinary.RunAsync("/nonexistent.sock", [.. question, "-o", "json"]));

        Assert.Equal(0, table.ExitCode);
        Assert.DoesNotContain("✗", table.Stdout, StringComparison.Ordinal);
        using var answer = JsonDocument.Parse(json.Stdout);
        Assert.Empty(answer.RootElement.GetProperty("diagnosis").GetProperty("incidents").EnumerateArray());
    }
}
