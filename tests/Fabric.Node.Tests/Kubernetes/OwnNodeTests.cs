using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Kubernetes;

public sealed class OwnNodeTests
{
    [Theory]
    [InlineData("10.244.1.0/24, 'fd00:244:0:1::/64'", null)]
    [InlineData("10.244.7.0/24, 'fd00:244:0:7::/64'", "the Node object has the pod CIDR 10.244.7.0/24, fd00:244:0:7::/64, but this node still has")]
    [InlineData("", "the Node object has no pod CIDR")]
    public void Pod_CIDRs_are_used_only_once_the_Node_object_has_them(string assigned, string? fault) => Play(async (api, node) =>
    {
        Assert.Equal("the Node object node-a has not been read yet", Check(node));
        await node.Changed.UntilAsync(() => Check(node) == "the Node object node-a does not exist yet", default);

        api.Api.State.LoadText($"{{apiVersion: v1, kind: Node, metadata: {{name: node-a}}, spec: {{podCIDRs: [{assigned}]}}}}");
        await node.WaitAsync(default);

        Assert.Equal(fault, Check(node)?[..fault!.Length]);
    });

    [Fact]
    public void Without_the_API_server_the_journals_pod_CIDRs_are_used() => Play(async (_, node) =>
    {
        await node.Changed.UntilAsync(() => node.Fault is not null, default);

        Assert.Null(Check(node));
    }, isDown: true);

    private static string? Check(OwnNode node) => node.CheckPodCidrs([Cidr.Parse("10.244.1.0/24"), Cidr.Parse("fd00:244:0:1::/64")]);

    private static void Play(Func<ObservedApi, OwnNode, Task> test, bool isDown = false) => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        if (isDown)
            api.Faults.Enqueue(ApiFault.Unreachable);
        var node = new OwnNode(api.Api, new NodeName("node-a"), time, api.Log<OwnNode>());
        await TaskGroup.RunAsync(token => [node.RunAsync(token), test(api, node)], default);
    }, TimeSpan.FromMinutes(1));
}
