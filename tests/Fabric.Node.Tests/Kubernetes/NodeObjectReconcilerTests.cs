using System.Collections.Immutable;
using System.Text;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Kubernetes;

/// <summary>What the agent says on its Node object, and when.</summary>
public sealed class NodeObjectReconcilerTests
{
    private const string Name = "node-a";

    private const string Taint = "fabric.cni.dev/starting";

    private Readiness _readiness = new(50, "starting");
    private string? _outage;

    [Fact]
    public void The_Node_is_updated_only_once_pods_can_be_attached() => Play(async (api, time) =>
    {
        await MakeAsync(api);
        await Task.Delay(TimeSpan.FromMinutes(1), time);
        Assert.Equal("True, 2 taints", await SaidAsync(api));
        _readiness = Readiness.Ready;
        await UntilAsync(api, time, "False, 1 taints");
        var node = await api.Api.GetAsync(NodeObject.Resource, null, Name, default);
        Assert.Contains(node.Spec!.Taints!.Value, t => t.Key == "other");
    });

    [Fact]
    public void A_condition_that_is_set_again_is_cleared_again_after_a_delay() => Play(async (api, time) =>
    {
        _readiness = Readiness.Ready;
        await MakeAsync(api);
        await UntilAsync(api, time, "False, 1 taints");
        var before = api.Writes;
        for (var i = 0; i < 3; i++)
            await ConditionAsync(api, "True");
        await UntilAsync(api, time, "False, 1 taints");
        Assert.InRange(api.Writes - before, 4, 6);
    });

    [Fact]
    public void A_node_that_cannot_forward_is_unavailable_until_it_can_and_a_short_outage_does_not_count() => Play(async (api, time) =>
    {
        _readiness = Readiness.Ready;
        await MakeAsync(api);
        await UntilAsync(api, time, "False, 1 taints");
        (_readiness, _outage) = (new Readiness(50, "no pod suffers"), "Open vSwitch does not answer");
        await Task.Delay(TimeSpan.FromSeconds(10), time);
        Assert.Equal("False, 1 taints", await SaidAsync(api));

        await UntilAsync(api, time, "True, 1 taints");
        Assert.Contains(api.Lines, line => line.Contains("NetworkUnavailable is True: Open vSwitch does not answer", StringComparison.Ordinal));
        (_readiness, _outage) = (new Readiness(50, "this node is drained"), null);
        await UntilAsync(api, time, "False, 1 taints");
    });

    [Fact]
    public void Another_plugins_condition_is_changed_only_if_Fabric_pods_are_affected() => Play(async (api, time) =>
    {
        await MakeAsync(api);
        await ConditionAsync(api, "False");
        _outage = "Open vSwitch does not answer";
        await Task.Delay(TimeSpan.FromMinutes(5), time);
        Assert.Equal("False, 2 taints", await SaidAsync(api));

        _readiness = new Readiness(51, _outage);
        await UntilAsync(api, time, "True, 2 taints");
        Assert.True(await NodeObjectReconciler.RemoveConditionAsync(api.Api, new NodeName(Name), default));
    });

    [Fact]
    public void Uninstalling_removes_only_the_Node_condition_that_Fabric_set() => Play(async (api, time) =>
    {
        var name = new NodeName(Name);
        _readiness = Readiness.Ready;
        await MakeAsync(api);
        await UntilAsync(api, time, "False, 1 taints");
        _readiness = new Readiness(50, "the agent has ended");
        Assert.True(await NodeObjectReconciler.RemoveConditionAsync(api.Api, name, default));
        var node = await api.Api.GetAsync(NodeObject.Resource, null, Name, default);
        Assert.DoesNotContain(node.Status!.Conditions ?? [], c => c.Type == "NetworkUnavailable");
        Assert.False(await NodeObjectReconciler.RemoveConditionAsync(api.Api, name, default));
        await ConditionAsync(api, "False");
        Assert.False(await NodeObjectReconciler.RemoveConditionAsync(api.Api, name, default));
    });

    private void Play(Func<ObservedApi, SimulatedTime, Task> act) => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        var own = new OwnNode(api.Api, new NodeName(Name), time, api.Log<OwnNode>());
        var keeper = new NodeObjectReconciler(
            api.Api, own, new NodeName(Name), Taint, () => _readiness, () => _outage, new WorkQueues(time), api.Log<NodeObjectReconciler>());
        using var end = new CancellationTokenSource();
        var work = Task.WhenAll(own.RunAsync(end.Token), keeper.RunAsync(end.Token));
        await act(api, time);
        end.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => work);
    }, TimeSpan.FromHours(1));

    private static async Task MakeAsync(ObservedApi api)
    {
        await api.Api.CreateAsync(NodeObject.Resource, new NodeObject(new ObjectMeta(Name),
            new NodeSpec(Taints: [new Taint("other", null, "NoSchedule"), new Taint(Taint, null, "NoSchedule")])), default);
        await ConditionAsync(api, "True");
    }

    private static Task ConditionAsync(ObservedApi api, string status) => api.Api.PatchAsync(NodeObject.Resource, null, Name,
        new ApiPatch.StrategicMergePatch(Encoding.UTF8.GetBytes($$$"""
            {"status": {"conditions": [{"type": "NetworkUnavailable", "status": "{{{status}}}", "reason": "Somebody", "message": "says so"}]}}
            """)), "status", default);

    private static async Task<string> SaidAsync(ObservedApi api)
    {
        var node = await api.Api.GetAsync(NodeObject.Resource, null, Name, default);
        ImmutableArray<ObjectCondition> conditions = node.Status?.Conditions ?? [];
        // The API server adds one of its own to each new Node.
        var taints = (node.Spec?.Taints ?? []).Count(t => !t.Key.StartsWith("node.kubernetes.io/", StringComparison.Ordinal));
        return $"{conditions.Single(c => c.Type == "NetworkUnavailable").Status}, {taints} taints";
    }

    private static async Task UntilAsync(ObservedApi api, SimulatedTime time, string said)
    {
        for (var i = 0; i < 1_000 && await SaidAsync(api) != said; i++)
            await Task.Delay(TimeSpan.FromMilliseconds(100), time);
        Assert.Equal(said, await SaidAsync(api));
    }
}
