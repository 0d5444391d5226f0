using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Kubernetes;

public sealed class NodeNetworkReporterTests
{
    [Fact]
    public void A_deleted_NodeNetwork_returns_and_is_not_ready_after_the_last_agent_has_stopped() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        api.Api.State.Load([Path.Combine(AppContext.BaseDirectory, "crds", "nodenetworks.yaml")]);
        await api.MakeNodeAsync("node-a");
        var node = SampleOptions.Parameters("node-a");
        var own = new OwnNode(api.Api, node.Options.NodeName, time, api.Log<OwnNode>());
        var reporter = new NodeNetworkReporter(api.Api, own, node, () => NodeNetworkReportTests.Facts(), new WorkQueues(time), api.Log<NodeNetworkReporter>());
        using var ending = new CancellationTokenSource();
        Task[] work = [own.RunAsync(ending.Token), reporter.RunAsync(ending.Token)];
        await Task.Delay(TimeSpan.FromMinutes(1), time);

        await api.Api.DeleteAsync(NodeNetworkObject.Resource, null, "node-a", null, default);
        await Task.Delay(TimeSpan.FromSeconds(5), time);
        Assert.Equal(("True", "PodsAttach"), await ReadyAsync());

        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(work));
        Assert.Equal(("False", "AgentStopped"), await ReadyAsync());

        async Task<(string, string?)> ReadyAsync() => (await api.Api.GetAsync(NodeNetworkObject.Resource, null, "node-a", default))
            .Status!.Conditions.Where(c => c.Type == "Ready").Select(c => (c.Status, c.Reason)).Single();
    }, TimeSpan.FromMinutes(10));

    [Fact]
    public void An_unchanged_status_is_written_once_a_minute_as_a_heartbeat() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        api.Api.State.Load([Path.Combine(AppContext.BaseDirectory, "crds", "nodenetworks.yaml")]);
        await api.MakeNodeAsync("node-a");
        var node = SampleOptions.Parameters("node-a");
        var own = new OwnNode(api.Api, node.Options.NodeName, time, api.Log<OwnNode>());
        var reporter = new NodeNetworkReporter(
            api.Api, own, node, () => NodeNetworkReportTests.Facts() with { At = time.GetUtcNow() }, new WorkQueues(time), api.Log<NodeNetworkReporter>());
        using var ending = new CancellationTokenSource();
        Task[] work = [own.RunAsync(ending.Token), reporter.RunAsync(ending.Token)];
        await Task.Delay(TimeSpan.FromSeconds(30), time);
        var writes = api.Writes;

        await Task.Delay(TimeSpan.FromMinutes(5), time);

        var status = (await api.Api.GetAsync(NodeNetworkObject.Resource, null, "node-a", default)).Status!;
        Assert.Equal(5, api.Writes - writes);
        Assert.InRange(time.GetUtcNow() - status.LastUpdated, TimeSpan.Zero, TimeSpan.FromMinutes(1));
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(work));
    }, TimeSpan.FromMinutes(10));

    [Theory]
    [InlineData(1, 60)]
    [InlineData(600, 60)]
    [InlineData(5000, 500)]
    public void All_nodes_together_write_at_most_ten_heartbeats_a_second(int nodes, int seconds) =>
        Assert.Equal(TimeSpan.FromSeconds(seconds), NodeNetworkReporter.HeartbeatIntervalOf(new PeerCounts(nodes - 1, 0, 0, 0, 0, 0)));

    [Fact]
    public void A_NodeNetwork_that_a_quota_rejected_is_created_later() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        api.Api.State.Load([Path.Combine(AppContext.BaseDirectory, "crds", "nodenetworks.yaml")]);
        await api.MakeNodeAsync("node-a");
        api.DeclinedKind = "nodenetworks";
        var node = SampleOptions.Parameters("node-a");
        var own = new OwnNode(api.Api, node.Options.NodeName, time, api.Log<OwnNode>());
        var reporter = new NodeNetworkReporter(api.Api, own, node, () => NodeNetworkReportTests.Facts(), new WorkQueues(time), api.Log<NodeNetworkReporter>());
        using var ending = new CancellationTokenSource();
        Task[] work = [own.RunAsync(ending.Token), reporter.RunAsync(ending.Token)];
        while (await StatusAsync() is null)
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Contains(api.Lines, line => line.Contains("the quota has changed", StringComparison.Ordinal));
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(work));

        async Task<NodeNetworkStatus?> StatusAsync() =>
            (await api.Api.ListAsync(NodeNetworkObject.Resource, ObjectQuery.All, 0, null, null, default)).Items.SingleOrDefault()?.Status;
    }, TimeSpan.FromMinutes(10));

    [Fact]
    public void Readiness_is_written_at_once_and_a_flapping_one_twice_a_minute() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        api.Api.State.Load([Path.Combine(AppContext.BaseDirectory, "crds", "nodenetworks.yaml")]);
        await api.MakeNodeAsync("node-a");
        var (node, readiness) = (SampleOptions.Parameters("node-a"), new Readiness(50, "starting"));
        var own = new OwnNode(api.Api, node.Options.NodeName, time, api.Log<OwnNode>());
        var reporter = new NodeNetworkReporter(api.Api, own, node, () => NodeNetworkReportTests.Facts() with { Readiness = readiness }, new WorkQueues(time),
            api.Log<NodeNetworkReporter>());
        using var ending = new CancellationTokenSource();
        Task[] work = [own.RunAsync(ending.Token), reporter.RunAsync(ending.Token)];
        while (await ReadyAsync() is null)
            await Task.Delay(TimeSpan.FromMilliseconds(100), time);

        readiness = Readiness.Ready;
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Equal("True", await ReadyAsync());

        var writes = api.Writes;
        for (var i = 0; i < 100; i++)
        {
            readiness = readiness.IsReady ? new Readiness(50, "flapping") : Readiness.Ready;
            await Task.Delay(TimeSpan.FromSeconds(3), time);
        }
        Assert.InRange(api.Writes - writes, 10, 15);
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(work));

        async Task<string?> ReadyAsync() => (await api.Api.ListAsync(NodeNetworkObject.Resource, ObjectQuery.All, 0, null, null, default))
            .Items.SingleOrDefault()?.Status?.Conditions.Single(c => c.Type == "Ready").Status;
    }, TimeSpan.FromMinutes(10));

    [Fact]
    public void An_agent_that_was_marked_unreachable_corrects_its_status_once() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        api.Api.State.Load([Path.Combine(AppContext.BaseDirectory, "crds", "nodenetworks.yaml")]);
        await api.MakeNodeAsync("node-a");
        var node = SampleOptions.Parameters("node-a");
        var own = new OwnNode(api.Api, node.Options.NodeName, time, api.Log<OwnNode>());
        var reporter = new NodeNetworkReporter(
            api.Api, own, node, () => NodeNetworkReportTests.Facts() with { At = time.GetUtcNow() }, new WorkQueues(time), api.Log<NodeNetworkReporter>());
        var holder = new KubernetesNodeObjects(api.Api, new WorkQueues(time), api.Log<KubernetesNodeObjects>());
        using var ending = new CancellationTokenSource();
        Task[] work = [own.RunAsync(ending.Token), reporter.RunAsync(ending.Token), holder.RunAsync(ending.Token)];
        await UntilAsync("True");
        var since = time.GetUtcNow();
        holder.SetAbsentAgents(ImmutableSortedDictionary<NodeName, AbsentAgent>.Empty.Add(
            node.Options.NodeName, new AbsentAgent(MemberState.Unreachable, "silent", since)));
        await UntilAsync("Unknown");
        holder.SetAbsentAgents(ImmutableSortedDictionary<NodeName, AbsentAgent>.Empty);
        var ready = await UntilAsync("True");
        Assert.Equal("PodsAttach", ready.Reason);
        Assert.True(ready.LastTransitionTime > since, $"{ready} since {since}");
        var writes = api.Writes;
        await Task.Delay(TimeSpan.FromSeconds(50), time);
        Assert.Equal(writes, api.Writes);
        ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(work));

        async Task<ObjectCondition> UntilAsync(string status)
        {
            while (true)
            {
                var all = await api.Api.ListAsync(NodeNetworkObject.Resource, ObjectQuery.All, 0, null, null, default);
                if (all.Items.SingleOrDefault()?.Status?.Conditions.Single(c => c.Type == "Ready") is { } ready && ready.Status == status)
                    return ready;
                await Task.Delay(TimeSpan.FromMilliseconds(100), time);
            }
        }
    }, TimeSpan.FromMinutes(10));
}
