using Fabric.Contracts;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Services;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Services;

[Trait("Feature", "services")]
public sealed class ServiceFollowerTests
{
    [Fact]
    public void What_changes_in_one_moment_is_one_event_and_a_restarted_agent_knows_it_without_the_api() => ServiceNode.Run(async node =>
    {
        node.Put("web", "10.96.0.10", "{addresses: [10.244.1.5], nodeName: node-a}");
        node.Put("db", "10.96.0.11", "{addresses: [10.244.2.6]}");
        await node.SettleAsync();
        Assert.Equal((ServiceScope.Pods, true), (node.State.Scope, node.State.HasSynced));
        Assert.Equal(["10.244.1.5:8080 local", "10.244.2.6:8080"], node.Endpoints.Split(", ").Order());
        Assert.Equal(["--services is pods", "the cluster's Services have been read"], (await node.JournalledAsync()).Select(e => e.Reason));

        node.Put("web", "10.96.0.10", "{addresses: [10.244.1.7], nodeName: node-a}");
        node.Put("db", "10.96.0.11", "{addresses: [10.244.2.8]}");
        await node.SettleAsync();
        var changes = await node.JournalledAsync();
        Assert.Equal(3, changes.Count);
        Assert.Equal(2, changes[2].Endpoints.Length);
        Assert.Contains("EndpointSlice default/web changed", changes[2].Reason, StringComparison.Ordinal);

        node.Api.Api.Before = (_, _) => throw new KubernetesException("LIST", ApiFault.Unavailable, "it starts", hadNoEffect: true);
        await node.StopAsync();
        var before = node.State;
        await node.StartAsync();
        Assert.Empty(node.State.ChangesSince(before));
        await node.SettleAsync();
        Assert.Empty(node.State.ChangesSince(before));
        Assert.Equal(3, (await node.JournalledAsync()).Count);

        // What went meanwhile is noticed as soon as the API answers, and the ids stay.
        await new KubernetesApi.SimulatedKubernetesApi(node.Api.Api.State).DeleteAsync(ServiceObject.Resource, "default", "db", null, default);
        node.Api.Api.Before = null;
        await node.UntilAsync(s => s.Frontends.Count() == 1);
        Assert.Equal(before.Frontends.Single(f => f.Name == "web"), node.State.Frontends.Single());
    });

    [Fact]
    public void A_batch_names_the_object_behind_each_Service_and_then_nothing_wakes_the_follower() => ServiceNode.Run(async node =>
    {
        PutAll("10.244.1.5");
        await node.SettleAsync();
        PutAll("10.244.1.6");
        await node.SettleAsync();

        var batch = (await node.JournalledAsync())[^1];
        Assert.Equal(20, batch.Endpoints.Length);
        Assert.All(node.State.Frontends, f => Assert.Equal($"EndpointSlice default/{f.Name} changed", batch.Narrow($"{f.Id} 10.244.1.6:8080").Describe()));
        var passes = node.Queues.GetStatus().Sum(queue => queue.Completed);
        await node.PassAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(passes, node.Queues.GetStatus().Sum(queue => queue.Completed));

        void PutAll(string endpoint)
        {
            for (var i = 1; i <= 20; i++)
                node.Put($"s{i}", $"10.96.0.{i}", $"{{addresses: [{endpoint}]}}");
        }
    });

    [Fact]
    public void A_pod_that_is_not_ready_is_not_called_gone() => ServiceNode.Run(async node =>
    {
        node.Put("web", "10.96.0.10", "{addresses: [10.244.1.5]}");
        await node.SettleAsync();
        node.Put("web", "10.96.0.10", "{addresses: [10.244.1.5], conditions: {ready: false}}");
        await node.SettleAsync();
        Assert.Equal("", node.Endpoints);
        Assert.Contains("EndpointSlice default/web serves nothing", (await node.JournalledAsync())[^1].Reason, StringComparison.Ordinal);
    });

    [Fact]
    public void A_cluster_without_Services_is_read_too() => ServiceNode.Run(async node =>
    {
        await node.SettleAsync();
        Assert.True(node.State.HasSynced);
    });

    [Fact]
    public void The_journal_ends_with_what_is_served_whatever_becomes_of_appends() => ServiceNode.Run(async node =>
    {
        await node.SettleAsync();
        // Longer than the writer waits for an answer, so that appends take effect after it has given up.
        node.Disk.Faults = new JournalFaults { Delay = 0.3, LongestDelay = TimeSpan.FromSeconds(20), LostAppend = 0.3 };
        for (var change = 0; change < 100; change++)
        {
            node.Put($"s{change % 3}", $"10.96.0.{change % 3}", $"{{addresses: [10.244.1.{change}]}}");
            await node.PassAsync(TimeSpan.FromSeconds(2));
        }
        node.Disk.Faults = JournalFaults.None;
        await node.PassAsync(TimeSpan.FromMinutes(1));

        var journalled = (await node.JournalledAsync()).Aggregate(ServiceState.Empty, (state, e) => state.Apply(state.SequenceNr + 1, e));
        Assert.Empty(node.State.ChangesSince(journalled));
    });

    [Fact]
    public void Each_event_names_what_led_to_it_however_slow_the_disk_is() => ServiceNode.Run(async node =>
    {
        await node.SettleAsync();
        node.Disk.Faults = new JournalFaults { Delay = 1, LongestDelay = TimeSpan.FromSeconds(3), LostAppend = 0.2 };
        var random = new Random(20261221);
        for (var change = 0; change < 200; change++)
        {
            var service = random.Next(10);
            node.Put($"s{service}", $"10.96.0.{service}", $"{{addresses: [10.244.1.{change}]}}");
            await node.PassAsync(TimeSpan.FromMilliseconds(random.Next(2000)));
        }
        node.Disk.Faults = JournalFaults.None;
        await node.SettleAsync();
        var names = node.State.Frontends.ToDictionary(f => f.Id, f => f.Name);
        var events = (await node.JournalledAsync()).SkipWhile(e => e.Frontends.IsEmpty).ToList();
        Assert.True(events.Count > 50);
        Assert.All(events, e => Assert.All(e.Frontends.Select(f => f.Id).Concat(e.Endpoints.Select(c => c.Id)), id => Assert.All(
            e.Narrow(id).Reason.Split("; "), reason => Assert.EndsWith($" default/{names[id]} changed", reason, StringComparison.Ordinal))));
    });

    [Fact]
    public void A_node_prefers_the_endpoints_of_the_zone_that_it_comes_into() => ServiceNode.Run(async node =>
    {
        node.Put("web", "10.96.0.10", "{addresses: [10.244.1.5], hints: {forZones: [{name: a}]}}", "{addresses: [10.244.2.5], hints: {forZones: [{name: b}]}}");
        await node.UntilAsync(s => s.HasSynced);
        Assert.Equal("10.244.1.5:8080, 10.244.2.5:8080", node.Endpoints);
        node.Api.Api.State.LoadText("{apiVersion: v1, kind: Node, metadata: {name: node-a, labels: {topology.kubernetes.io/zone: b}}}");
        await node.SettleAsync();
        Assert.Equal("10.244.2.5:8080", node.Endpoints);
    });

    [Fact]
    public void An_event_on_the_service_names_what_is_wrong() => ServiceNode.Run(async node =>
    {
        node.Put("web", "10.96.0.10", "{addresses: [127.0.0.1]}", "{addresses: [10.244.2.5]}");
        await node.SettleAsync();
        Assert.Equal("10.244.2.5:8080", node.Endpoints);
        var events = await node.Api.Api.ListAsync(EventObject.Resource, ObjectQuery.All, 0, null, null, default);
        var told = Assert.Single(events.Items);
        Assert.Equal((ServiceFaultReporter.Reason, "web"), (told.Reason, told.InvolvedObject.Name));
        Assert.Contains("endpoints[0].addresses[0] is 127.0.0.1: a loopback address", told.Message, StringComparison.Ordinal);
    });
}
