using System.Text.Json.Nodes;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>The journals and flow records of two nodes. The Deployment web on the first calls db-0 on the second.</summary>
public abstract class RecordedIncidentTestBase : IAsyncLifetime
{
    private protected const string Client = "web-7d9f8c6b54-x2v4k";

    private protected WrittenClock Clock { get; } = new();

    private protected WrittenNode NodeA { get; private set; } = null!;

    private protected WrittenNode NodeB { get; private set; } = null!;

    private protected TrafficFlow Flow { get; set; } = null!;

    public async Task InitializeAsync()
    {
        (NodeA, NodeB) = (await WrittenNode.MakeAsync(1, Clock), await WrittenNode.MakeAsync(2, Clock));
        await NodeA.OpenTunnelAsync(NodeB);
        await NodeB.OpenTunnelAsync(NodeA);
        Flow = new TrafficFlow(await AttachAsync(NodeA, Client), await AttachAsync(NodeB, "db-0"), PortRange.Tcp, 5432);
    }

    public async Task DisposeAsync()
    {
        await NodeA.DisposeAsync();
        await NodeB.DisposeAsync();
    }

    private protected static TrafficWriter OpenRecords(WrittenNode node) =>
        TrafficWriter.Open(Path.Combine(Path.GetDirectoryName(node.Path)!, TrafficFile.Name));

    private protected static async Task<TrafficEnd> AttachAsync(WrittenNode node, string pod)
    {
        await node.AttachAsync($"shop/{pod}");
        return Flows.Pod(pod, $"{node.State.Ports.Values.Single(port => port.Stage == Entities.PortStage.Ready).Addresses.Single().Address}", node.Name);
    }

    /// <summary>Three attempts, a minute later.</summary>
    private protected void Attempt(TrafficOutcome outcome, params WrittenNode[] observers) => Attempt(TimeSpan.FromMinutes(1), outcome, observers);

    private protected void Attempt(TimeSpan delay, TrafficOutcome outcome, params WrittenNode[] observers)
    {
        Clock.Pass(delay);
        var (now, outcomes) = (Clock.Now, TrafficOutcomes.Of(outcome, new OutcomeCount(3, Clock.Now, Clock.Now)));
        foreach (var node in new[] { NodeA, NodeB })
        {
            using var writer = OpenRecords(node);
            writer.Write(observers.Contains(node) ? [Flows.Record(Flow, 3, node.Name, now) with { Outcomes = outcomes }] : [], [], now.AddSeconds(5));
        }
    }

    private protected Task<CliRun> AskAsync(params string[] question) =>
        CliBinary.RunAsync("/nonexistent.sock", ["why", .. question, "-n", "shop", "--journal", NodeA.Path, "--journal", NodeB.Path]);

    /// <returns>The status, and each incident's cause, minutes and attempts.</returns>
    private protected async Task<string> DiagnoseAsync(params string[] question)
    {
        var run = await AskAsync([.. question is [] ? ["deploy/web", "sts/db"] : question, "-o", "json"]);
        var answer = JsonNode.Parse(run.Stdout)!["diagnosis"]!;
        var incidents = answer["incidents"]!.AsArray().Select(i => $", {i!["cause"]} {Minute(i["from"])}-{Minute(i["to"])} {i["attempts"]}");
        return $"{answer["status"]}{string.Concat(incidents)}";

        static string? Minute(JsonNode? time) => time?.ToString()[11..16];
    }
}
