using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using static Fabric.Node.Tests.Kubernetes.RealKubernetesTests;

namespace Fabric.Node.Tests.OvsCni;

/// <summary>Node resources on a real API server, as kubectl then shows them.</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class RealBridgeMarkerTests
{
    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_real_server_takes_resources_and_kubectl_shows_them() => OnRealServerAsync(async (server, client) =>
    {
        var observed = new ObservedApi(TimeProvider.System);
        var seen = await client.CreateAsync(NodeObject.Resource, new NodeObject(new ObjectMeta("node-a")), default);
        ImmutableSortedSet<string> bridges = ["br-fabric", "br1"];
        var marker = new BridgeMarker(client, new NodeName("node-a"), new BridgeResources(), () => seen, () => bridges, new WorkQueues(TimeProvider.System),
            observed.Log<BridgeMarker>());
        using var ending = new CancellationTokenSource();
        var work = marker.RunAsync(ending.Token);
        string[] capacity = ["get", "node", "node-a", "-o", "jsonpath={.status.capacity}"];
        await UntilAsync(server, capacity, """{"ovs-cni.network.kubevirt.io/br-fabric":"1k","ovs-cni.network.kubevirt.io/br1":"1k"}""");
        seen = await client.GetAsync(NodeObject.Resource, null, "node-a", default);
        bridges = ["br-fabric"];
        marker.Wake();
        await UntilAsync(server, capacity, """{"ovs-cni.network.kubevirt.io/br-fabric":"1k"}""");
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => work);
    });
}
