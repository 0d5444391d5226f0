using System.CommandLine;
using System.Text.Json.Nodes;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.CommandLine;
using Fabric.Messages;
using Fabric.Node.Tests;
using Fabric.TestSetup;

namespace Fabric.Cli.Tests;

/// <summary>Runs each command on journals, or with an agent, whose strings have a <see cref="Marker"/>.</summary>
[Trait("Tier", "release")]
public sealed class MarkedCommandTests(MarkedJournals journals) : IClassFixture<MarkedJournals>
{
    /// <summary>These need a cluster or a switch, serve until they are stopped, or only convert files.</summary>
    private static readonly string[] s_skipped =
        ["check", "check upgrade", "support-bundle", "ui", "verify", "journal export", "journal import", "journal compact", "convert metallb"];

    /// <summary>A new command fails the test until it is listed here, if it needs arguments.</summary>
    private static readonly Dictionary<string, string[]> s_arguments = new()
    {
        ["diff"] = ["#2", "now"], ["replay"] = ["--from", "#1"], ["timeline"] = [MarkedJournals.Server],
        ["explain flow"] = ["table=0"], ["explain port"] = [MarkedJournals.Server], ["explain ip"] = ["10.244.1.12"], ["ip history"] = ["10.244.3.7"],
        ["explain drop"] = ["10.244.1.11", "10.244.1.12", "--port", "22"], ["trace"] = ["10.244.1.11", "10.244.1.12", "--port", "22"],
        ["why"] = ["10.244.1.11", "10.244.1.12", "--port", "22"],
        ["observe"] = ["--since", "2026-05-04"], ["policy suggest"] = ["-n", "default", "--since", "2026-05-04"],
        ["what-if"] = ["-f", Path.Combine(AppContext.BaseDirectory, "policy.yaml")],
        ["capture"] = ["-n", "default", "--duration", "1s", "--write", "/dev/null"],
        ["encryption report"] = ["--since", "2026-05-03"], ["encryption rotate"] = ["node-b"],
        ["node drain"] = ["node-b"], ["node undrain"] = ["node-b"], ["node remove"] = ["node-b"], ["cidr add"] = ["10.245.0.0/16"],
        ["network create"] = ["blue", "--subnet", "10.9.0.0/24"], ["network delete"] = ["blue"],
    };

    /// <summary>These must show the marker, so that the test can't pass because the samples no longer reach a command.</summary>
    private static readonly string[] s_showMarker =
    [
        "status", "ports", "flows", "diff", "events", "replay", "explain port", "explain ip", "timeline", "policies", "trace",
        "domains", "services", "observe", "why", "node drain",
    ];

    public static TheoryData<string> Commands => [.. Runnable(FabricCommand.BuildRoot(), "").Except(s_skipped)];

    [Theory]
    [MemberData(nameof(Commands))]
    public async Task A_command_shows_a_marker_as_text(string name)
    {
        await using var admin = await RunningAdmin.StartAsync(tellsJournal: name == "capture");
        admin.Node.Readiness = new Readiness(50, Marker.Text);
        admin.Node.Outcome = new OperationOutcome.Done(Marker.Text);
        string[] line = [.. name.Split(' '), .. s_arguments.GetValueOrDefault(name, [])];
        var readsJournal = FabricCommand.BuildRoot().Parse(line).CommandResult.Command.Options.Any(option => option.Name == "--journal");
        // A diagnosis needs events in an order that an agent can write, and the samples of all events have none.
        string[] files = name == "why" ? [journals.Incident] : [journals.Incident, journals.AllEvents];
        string[][] sources = readsJournal ? [.. files.Select(file => new[] { "--journal", file })] : [[]];
        var shown = "";

        foreach (var source in sources)
        {
            var runs = await Task.WhenAll(
                CliBinary.RunAsync(admin.SocketPath, [.. line, .. source, "--verbose"]), CliBinary.RunAsync(admin.SocketPath, [.. line, .. source, "-o", "json"]));
            foreach (var run in runs)
            {
                Assert.True(run.ExitCode is not ExitCode.Usage and <= ExitCode.WouldBlock, $"exit code {run.ExitCode}: {run.Stderr}");
                Marker.AssertHarmless(run.Stdout + run.Stderr);
            }
            shown += runs[0].Stdout + runs[0].Stderr;
        }

        Assert.True(!s_showMarker.Contains(name) || shown.Contains(Marker.Escaped, StringComparison.Ordinal), shown);
    }

    [Fact]
    public async Task JSON_keeps_the_exact_value()
    {
        var run = await CliBinary.RunAsync("/nonexistent.sock", "ports", "-o", "json", "--journal", journals.Incident);

        Assert.Contains($"db{Marker.Text}", JsonNode.Parse(run.Stdout)!["ports"]!.AsArray().Select(port => $"{port!["pod"]!["name"]}"));
    }

    [Fact]
    public async Task An_error_message_stays_one_line()
    {
        await using var admin = await RunningAdmin.StartAsync();
        admin.Node.Outcome = new OperationOutcome.Refused(RejectionCode.NodeUp, Marker.Text);

        var run = await CliBinary.RunAsync(admin.SocketPath, "node", "remove", "node-b");

        Assert.Equal($"fabric: {Marker.Escaped}\n", run.Stderr);
    }

    private static IEnumerable<string> Runnable(Command parent, string prefix) => parent.Subcommands.Where(command => !command.Hidden)
        .SelectMany(command => Runnable(command, $"{prefix}{command.Name} ").Concat(command.Action is null ? [] : [prefix + command.Name]));
}
