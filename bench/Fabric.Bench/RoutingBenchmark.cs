using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>One TCP stream between pods of two nodes with real agents: routed directly, against the tunnel.</summary>
internal static class RoutingBenchmark
{
    public static Task RunAsync(Results results, int rounds)
    {
        using var streams = new NodeStreams();
        var rates = NodeStreams.Measure(rounds, streams.AddCluster("direct", "--routing-mode", "hybrid"), streams.AddCluster("up"));
        results.Add(new ResultRow($"TCP between pods of two nodes, direct, {LabDatapath.Default.Name} datapath", "Gbit/s",
            rates[0], null, rates[1], "VXLAN", 1.1, GoalIsFloor: true));
        return Task.CompletedTask;
    }
}
