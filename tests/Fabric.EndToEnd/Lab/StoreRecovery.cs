using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>What must hold when a cluster store of any kind loses its content.</summary>
internal static class StoreRecovery
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public static async Task MustSurviveAsync(EndToEndLab lab, Action loseStore)
    {
        using var here = await lab.First.AddPodAsync();
        using var there = await lab.Second.AddPodAsync();
        await NodeAdmin.WaitForTunnelsAsync(lab.First, lab.Second, Timeout);
        using var ping = RunningPing.Start(here, there.Address);
        var before = (await lab.First.StateAsync()).Observed[PodCidr.Id("default")];
        // Its pod keeps running, so its block must not go to the new node.
        lab.Second.Agent!.Kill();

        loseStore();

        await WaitForRebuildAsync(lab.First, before);
        using var late = lab.NewNode();
        late.Launch();
        await late.WaitUntilReadyAsync(Timeout);
        await lab.Second.StartAsync();
        await NodeAdmin.WaitForTunnelsAsync(lab.Second, late, Timeout);
        using var added = await late.AddPodAsync();
        there.MustPing(added.Address, "the new node is reached");
        Assert.Distinct(((Pod[])[here, there, added]).Select(pod => pod.Address.Split('.')[2]));
        Assert.Contains("the cluster store was rebuilt", (await FabricTool.RunAsync(lab.Second, "status")).Stdout, StringComparison.Ordinal);
        Assert.Contains("rebuilt the stream", (await FabricTool.RunAsync(lab.Second, "events", "--kind", "stream-rebuilt")).Stdout, StringComparison.Ordinal);
        await ping.MustHaveLostNothingAsync();
    }

    public static Task WaitForRebuildAsync(EndToEndNode node, long after) => node.WaitForEventAsync<ClusterEventObserved>(
        e => e is { Manifest: "stream-rebuilt/1", Source.Kind: PodCidr.PersistenceKind } && e.SequenceNr > after, "the pod CIDRs are rebuilt", Timeout);

    public static void DeleteSqlite(EndToEndLab lab)
    {
        foreach (var suffix in (string[])["", "-wal", "-shm"])
            File.Delete(lab.First.Options["cluster-store"]["sqlite:".Length..] + suffix);
    }
}
