using Fabric.Cluster;

namespace Fabric.EndToEnd;

/// <summary>The procedure of docs/reference/cluster-stores.md. It leaves the lab's own store behind, so it shares no lab.</summary>
[Trait("Tier", "all")]
public sealed class StoreMoveTests(EtcdLab lab) : IClassFixture<EtcdLab>
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [SkippableFact]
    public Task A_running_cluster_moves_to_an_empty_store_of_another_kind() => lab.TestAsync(async () =>
    {
        using var here = await lab.First.AddPodAsync();
        using var there = await lab.Second.AddPodAsync();
        await NodeAdmin.WaitForTunnelsAsync(lab.First, lab.Second, s_timeout);
        here.MustPing(there.Address, "the pods reach each other");
        using var ping = RunningPing.Start(here, there.Address);
        var newStore = $"sqlite:{Path.Combine(lab.First.Ovs.Folder, "moved.db")}";

        foreach (var node in (EndToEndNode[])[lab.Second, lab.First])
        {
            var lastEvent = (await node.StateAsync()).Observed[PodCidr.Id("default")];
            node.Agent!.Terminate();
            node.Options["cluster-store"] = newStore;
            await node.StartAsync();
            await StoreRecovery.WaitForRebuildAsync(node, lastEvent);
        }

        using var late = lab.NewNode();
        late.Options["cluster-store"] = newStore;
        late.Launch();
        await late.WaitUntilReadyAsync(s_timeout);
        await NodeAdmin.WaitForTunnelsAsync(lab.First, late, s_timeout);
        using var added = await late.AddPodAsync();
        here.MustPing(added.Address, "the new node is reached");
        Assert.Distinct(((Pod[])[here, there, added]).Select(pod => pod.Address.Split('.')[2]));
        await ping.MustHaveLostNothingAsync();
    });
}
