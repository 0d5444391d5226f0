using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>What stays in an agent's memory of pods that are gone.</summary>
internal static class ChurnBenchmark
{
    private const int Parallelism = 10;
    private static readonly int Pods = Scale.Of(5_000, 20);

    // By then the runtime has compiled what it will, and every pool is open.
    private static readonly int Before = Scale.Of(2_000, 20);

    public static Task RunAsync(Results results)
    {
        using var pods = new PodNamespaces();
        using var fabric = new FabricNode();
        fabric.StartAgent();
        LabNamespace[] sandboxes = [.. Enumerable.Range(0, Parallelism).Select(_ => pods.Take())];
        ComeAndGo(fabric, sandboxes, 0, Before);
        var before = fabric.Agent.ResidentBytes;
        ComeAndGo(fabric, sandboxes, Before, Pods);
        var after = fabric.Agent.ResidentBytes;
        results.Add(new ResultRow($"agent resident memory after {Before:n0} pods that came and went", "MB", before / 1e6, null, null, "", null));
        results.Add(new ResultRow($"  after {Pods:n0} more", "MB", after / 1e6, null, null, "", null));
        return Task.CompletedTask;
    }

    private static void ComeAndGo(FabricNode fabric, LabNamespace[] sandboxes, int first, int pods)
    {
        var next = first - 1;
        var threads = sandboxes.Select(sandbox => new Thread(() =>
        {
            for (var i = Interlocked.Increment(ref next); i < first + pods; i = Interlocked.Increment(ref next))
            {
                fabric.Cni.Add($"churn{i}", sandbox);
                fabric.Cni.Del($"churn{i}", sandbox);
                if (i % 1_000 == 999)
                    Results.Progress($"{i + 1:n0} pods, {fabric.Agent.ResidentBytes / 1e6:0} MB");
            }
        })).ToArray();
        foreach (var thread in threads)
            thread.Start();
        foreach (var thread in threads)
            thread.Join();
    }
}
