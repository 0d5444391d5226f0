using Fabric.Agent.Cluster;
using Fabric.Cluster;
using Fabric.Cluster.Tests;
using Fabric.Contracts;
using Fabric.Node.Tests.Kubernetes;

namespace Fabric.Node.Tests;

public sealed class ClusterParticipantTests
{
    private static readonly string Definition = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "crds", "journals.yaml"));

    [Fact]
    public void Every_node_reports_why_the_store_rejects_the_leaders_writes() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        api.Api.State.Load([Path.Combine(AppContext.BaseDirectory, "crds", "journalsegments.yaml")]);
        api.Api.State.LoadText(Definition.Replace("required: [format,", "required: [epoch, format,", StringComparison.Ordinal));
        using var ending = new CancellationTokenSource();
        var contacts = new List<StoreConnectivity>();
        var work = new List<Task>();
        var stores = new List<KubernetesClusterStore>();
        foreach (var name in (string[])["node-a", "node-b", "node-c"])
        {
            var node = SampleOptions.Parameters(name) with { NodeUid = $"uid of {name}" };
            var store = KubernetesClusterStore.Open(api.Api, "default", "test", time, SynchronizationContext.Current);
            var contact = new StoreConnectivity(time, api.Log<StoreConnectivity>());
            contacts.Add(contact);
            stores.Add(store);
            var part = new ClusterParticipant(
                store, node, ClusterActors.StartHost(time), 1, _ => { }, () =>
                    Task.FromResult(false), null, null, contact, time, api.Loggers);
            work.Add(part.RunAsync(ending.Token));
        }
        while (!contacts.All(c => c.Fault?.Contains("the installed CRDs may be from another Fabric version:", StringComparison.Ordinal) == true))
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Equal(2, contacts.Count(c => c.Fault!.StartsWith("the leader, node node-", StringComparison.Ordinal)));
        api.Api.State.LoadText(Definition);
        while (!contacts.All(c => c.Fault is null))
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(work));
        foreach (var store in stores)
            await store.DisposeAsync();
    });
}
