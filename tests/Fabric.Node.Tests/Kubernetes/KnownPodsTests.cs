using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests.Kubernetes;

public sealed class KnownPodsTests
{
    [Fact]
    public void An_agents_start_does_not_have_etcd_read_all_pods() => SimulatedLoop.Run(async time =>
    {
        var lists = new List<string?>();
        var api = new SimulatedKubernetesApi(ApiState.Start(time))
        {
            Before = (request, _) =>
            {
                if (request.Verb == "LIST")
                    lists.Add(request.ResourceVersion);
                return Task.CompletedTask;
            },
        };
        for (var i = 0; i <= 1000; i++)
        {
            api.State.LoadText($$"""
                {apiVersion: v1, kind: Pod, metadata: {name: p{{i}} }, spec: {nodeName: node-b, containers: [{name: c, image: none}]} }
                """);
        }
        using var ending = new CancellationTokenSource();
        var running = new KnownPods(api, new NodeName("node-a"), time, NullLogger<KnownPods>.Instance, () => 0).RunAsync(ending.Token);
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        // One pod from etcd, for the current version; then this node's pods from the cache.
        Assert.Equal([null, $"{api.State.Revision}"], lists);
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    });

    [Theory]
    [InlineData("Running", null, true)]
    [InlineData("Succeeded", null, false)]
    [InlineData("Failed", null, false)]
    [InlineData("Running", 30L, true)]
    [InlineData("Running", 0L, false)]
    public void A_pod_has_its_address_until_its_containers_have_ended(string phase, long? graceSeconds, bool hasAddress)
    {
        var pod = PodInfoReader.Read(new PodObject(
            new ObjectMeta("p", "shop", DeletionTimestamp: graceSeconds is null ? null : DateTimeOffset.UnixEpoch, DeletionGracePeriodSeconds: graceSeconds),
            new PodSpec("node-a"), new PodStatus(phase, "10.244.1.5")));
        Assert.Equal(hasAddress, !pod.Addresses.IsEmpty);
        Assert.Equal(graceSeconds is not null, pod.Precedence.IsTerminating);
    }
}
