using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>The working set of an agent with the chart's defaults while pods come and go: alone, and with 250 pods in a <see cref="LargeCluster"/>.</summary>
internal static class MemoryBenchmark
{
    private static readonly int Peers = Scale.Of(1_000, 200), Pods = Scale.Of(250, 2);

    private static readonly TimeSpan ReplacementInterval = Scale.Seconds(3);

    /// <param name="rounds">How many pods are replaced in each case.</param>
    public static async Task RunAsync(Results results, int rounds)
    {
        if (KubernetesCluster.Missing is { } missing)
        {
            Results.Progress($"memory: skipped, {missing}");
            return;
        }
        await MeasureEmptyNodeAsync(results, rounds);
        await MeasureFullNodeAsync(results, rounds);
    }

    private static async Task MeasureEmptyNodeAsync(Results results, int rounds)
    {
        using var node = new FabricNode();
        await using var cluster = new KubernetesCluster(node.Underlay);
        cluster.Install();
        cluster.Register(node, "alone");
        node.StartAgent();
        var steadySince = await ReplacePodsAsync(cluster, node, podCount: 1, rounds);
        cluster.MemoryOf(node).Report(results, "one pod, no peers", steadySince, goal: 90);
    }

    private static async Task MeasureFullNodeAsync(Results results, int rounds)
    {
        await using var cluster = new LargeCluster(new ClusterLayout(Peers));
        await cluster.StartAsync();
        cluster.StandIns.AddNodes();
        cluster.Client.LaunchAgent();
        await Waiting.UntilAsync(() => cluster.ReachesAll(cluster.Client) && cluster.Client.IsReady, "the node reaches all", TimeSpan.FromSeconds(1));
        var steadySince = await ReplacePodsAsync(cluster.ControlPlane, cluster.Client, Pods, rounds);
        cluster.ControlPlane.MemoryOf(cluster.Client).Report(results, $"{Pods} pods, {LargeCluster.PeersOf(cluster.Client):n0} peers", steadySince, goal: 160);
    }

    /// <summary>Fills the node, and then replaces its oldest pod again and again.</summary>
    /// <returns>When the first third of the replacements, the warm-up, ended.</returns>
    private static async Task<DateTimeOffset> ReplacePodsAsync(KubernetesCluster cluster, FabricNode node, int podCount, int rounds)
    {
        var sandboxes = new List<LabNamespace>();
        Results.Progress($"  adding pods: {podCount}");
        while (sandboxes.Count < podCount)
            AddPod();

        Results.Progress($"  replacing pods for {(rounds * ReplacementInterval).TotalSeconds:0} s");
        var began = DateTimeOffset.UtcNow;
        using var timer = new PeriodicTimer(ReplacementInterval);
        for (var oldest = 0; oldest < rounds; oldest++)
        {
            cluster.DeletePod(node, $"pod-{oldest}", sandboxes[oldest]);
            AddPod();
            KubernetesCluster.Scrape(node);
            await timer.WaitForNextTickAsync();
        }
        return began + (DateTimeOffset.UtcNow - began) / 3;

        void AddPod() => sandboxes.Add(cluster.AddPod(node, $"pod-{sandboxes.Count}", ClusterLayout.AppName(0)).Sandbox);
    }
}
