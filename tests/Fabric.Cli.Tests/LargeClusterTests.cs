using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

[Trait("Tier", "release")]
public sealed class LargeClusterTests : LargeCluster
{
    [Fact]
    public async Task The_newest_events_of_all_nodes_are_merged_in_order()
    {
        var run = await CliBinary.RunAsync(SocketPath, "events", "--all-nodes", "--limit", $"{NodeCount + 1}", "-o", "json");

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        var events = run.Stdout.TrimEnd().Split('\n').Select(line => AgentClient.Deserialize(line, AdminJson.Default.EventEntry));
        Assert.Equal([$"{Nodes[^1]} #2", .. Nodes.Select(node => $"{node} #3")], events.Select(e => $"{e.Node} #{e.Ordering}"));
    }
}
