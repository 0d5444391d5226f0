using System.Net;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Agents that have only the chart's CPU request, beside pods that use all processors.</summary>
[Trait("Feature", "load-balancer")]
[Trait("Tier", "all")]
public sealed class BusyNodeTests(FloatingAddressLab lab) : IClassFixture<FloatingAddressLab>
{
    private const int Request = 100, PodsOfNode = 8;

    private static readonly TimeSpan Slow = TimeSpan.FromMinutes(3);

    [SkippableFact]
    public Task They_stay_up_keep_the_virtual_IP_and_attach_pods_also_after_the_leader_has_lost_its_lease() => lab.TestAsync(async () =>
    {
        Skip.If(LabCpuLoad.Missing is not null, LabCpuLoad.Missing);
        foreach (var node in lab.Nodes)
        {
            node.Options.Remove("lease-duration");
            node.Options["log-level"] = "information";
            node.Agent!.Terminate();
            await node.StartAsync();
        }
        var leader = await NodeAdmin.WaitForSingletonsAsync(lab.Nodes);
        EndToEndNode? holder = null;
        await LabWait.UntilAsync(async () => (holder = lab.Holder) is not null && await lab.IsServedAsync(), "the virtual IP is served", Slow);
        using var load = new LabCpuLoad(Request * lab.Nodes.Count, 3 * Slow);
        foreach (var node in lab.Nodes)
            load.Add(node.Agent!.Pid, Request);

        for (var round = 0; round < PodsOfNode; round++)
        {
            await AttachEverywhereAsync();
            Assert.Same(holder, lab.Holder);
            Assert.True(await lab.IsServedAsync());
        }

        // As long without any processor time as it takes to lose the lease.
        leader.Agent!.Pause();
        await WaitForLeaderAsync([.. lab.Nodes.Except([leader])]);
        leader.Agent.Resume();
        await WaitForLeaderAsync(lab.Nodes);
        await AttachEverywhereAsync();
        await LabWait.UntilAsync(async () => lab.Holder is not null && await lab.IsServedAsync(), "one node serves the virtual IP", Slow);
        Assert.All(lab.Nodes, node => Assert.True(node.IsServing));
        Assert.All(lab.Nodes, node => Assert.DoesNotContain("unexpected failure", node.Log, StringComparison.Ordinal));
    });

    /// <summary>An agent answers 503 if its event loop is busy for five seconds, which other load on the machine can cause here.</summary>
    private static Task WaitForLeaderAsync(IReadOnlyList<EndToEndNode> nodes) => LabWait.UntilAsync(async () =>
    {
        try
        {
            await NodeAdmin.WaitForSingletonsAsync(nodes);
            return true;
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.ServiceUnavailable)
        {
            return false;
        }
    }, "the agents answer and agree on a leader", Slow);

    private async Task AttachEverywhereAsync()
    {
        var pods = await Task.WhenAll(lab.Nodes.Select(node => node.AddPodAsync()));
        try
        {
            await LabWait.UntilAsync(() => Task.FromResult(pods.All(pod => pods[0].Namespace.Pings($"{pod.Address}"))), "the new pods reach each other", Slow);
        }
        finally
        {
            Array.ForEach(pods, pod => pod.Dispose());
        }
    }
}
