using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Agent.Base;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

/// <summary>Bursts of changes: how they are merged, what the history says of each, and what an ADD waits for.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyBatchTests
{
    private static readonly TimeSpan s_moment = TimeSpan.FromMilliseconds(5);

    [Fact]
    public void A_burst_takes_few_events_and_each_rule_has_its_own_policy_as_the_cause() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        node.Changes.Clear();

        for (var number = 0; number < 200; number++)
        {
            Put(node, $"p{number}", "db", "web", port: 1000 + number);
            await node.PassAsync(s_moment);
        }
        await node.PassAsync(TimeSpan.FromMilliseconds(500));

        Assert.Equal(200, node.State.Pods["default/db-0"].Rules.Length);
        Assert.InRange(node.Changes.Count, 2, 10);
        Assert.All(node.State.Rules.Values, rule => Assert.Equal($"{rule.Policy} changed", CauseOf(node, $"{rule.Id}")));
    });

    [Fact]
    public void Changes_that_come_one_at_a_time_are_not_delayed() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        Put(node, "first", "db", "web");
        await node.SettleAsync();

        for (var number = 1; number <= 20; number++)
        {
            node.Follower.OnReconciled(node.Fold.State.Ordering);
            await node.PassAsync(number == 1 ? TimeSpan.FromSeconds(1) : TimeSpan.Zero);
            Put(node, $"p{number}", "db", "web", port: 1000 + number);
            await node.PassAsync(s_moment);
            Assert.Equal(($"NetworkPolicy default/p{number} changed", null), (node.Changes[^1].Reason, node.Changes[^1].Causes));
        }
    });

    [Fact]
    public void In_one_event_every_kind_of_object_is_named_for_what_it_changed() => PolicyNode.Run(async node =>
    {
        foreach (var app in (string[])["db", "web", "cache", "queue"])
            node.PutPod($"{app}-0", $"app: {app}");
        node.PutPod("job-0", "app: job", "10.244.2.7", "node-b");
        node.PutPod("job-1", "app: idle", "10.244.2.8", "node-b");
        Put(node, "db", "db", "job");
        Put(node, "old", "queue", "job");
        Put(node, "unused", "store", "job");
        await BeginPauseAsync(node);

        Put(node, "web", "web", "job");
        Put(node, "elsewhere", "none", "job");
        node.PutPod("cache-0", "app: store");
        node.PutPod("job-0", "app: idle", "10.244.2.7", "node-b");
        node.PutPod("job-1", "app: job", "10.244.2.8", "node-b");
        await node.DeleteAsync(NetworkPolicyObject.Resource, "default", "old");
        await node.SettleAsync();

        var batch = Assert.Single(node.Changes);
        Assert.Equal("NetworkPolicy default/web changed: 1 pod, 1 rule", ((PoliciesChanged)batch.Narrow("default/web-0")).Summarize());
        Assert.Equal("Pod default/cache-0 changed: 1 pod, 1 rule", ((PoliciesChanged)batch.Narrow("default/cache-0")).Summarize());
        Assert.Equal("NetworkPolicy default/old was deleted: 1 pod, 1 rule", ((PoliciesChanged)batch.Narrow("default/queue-0")).Summarize());
        Assert.Equal(["Pod default/job-0 changed: -10.244.2.7/32", "Pod default/job-1 changed: +10.244.2.8/32"],
            from cause in batch.Causes!.Value
            from set in cause.Sets
            select $"{cause.Reason}: {string.Concat(set.Added.Select(peer => $"+{peer}").Concat(set.Removed.Select(peer => $"-{peer}")))}");
        Assert.DoesNotContain("elsewhere", JsonSerializer.Serialize(batch, PolicyJson.Default.PoliciesChanged), StringComparison.Ordinal);
    });

    [Fact]
    public void An_ADD_gets_its_own_policies_and_its_address_ahead_of_the_batch() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        Put(node, "db", "db", "web");
        await BeginPauseAsync(node);
        Put(node, "unrelated", "db", "job");
        Put(node, "web", "web", "db");
        node.PutPod("web-0", "app: web");
        await node.PassAsync(s_moment);

        Assert.Null(await node.AddAsync(node.PodRef("web-0"), "10.244.1.9"));
        Assert.Equal("web", node.Changes.SelectMany(change => change.Rules).Single().Policy.Name);
        await node.PassAsync(s_moment);

        Assert.True(node.State.Pods["default/web-0"].IsIngressIsolated);
        Assert.Equal("10.244.1.9/32", string.Join(' ', node.State.Sets["pods app=web in namespace default"]));
        Assert.Single(node.State.Pods["default/db-0"].Rules);
        await node.SettleAsync();
        Assert.Equal(2, node.State.Pods["default/db-0"].Rules.Length);
    });

    [Fact]
    public void An_ADD_whose_rule_changes_for_other_pods_too_takes_the_whole_batch() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        Put(node, "moves", "db", "web");
        await BeginPauseAsync(node);
        Put(node, "moves", "cache", "web", port: 6379);
        node.PutPod("cache-0", "app: cache");
        await node.PassAsync(s_moment);

        Assert.Null(await node.AddAsync(node.PodRef("cache-0"), "10.244.1.9"));

        Assert.Equal(("default/cache-0", "default/db-0"), (node.Changes[0].Pods.Single().Key, node.Changes[0].RemovedPods.Single()));
    });

    [Fact]
    public void An_ADD_waits_for_the_peers_of_its_own_policies_only() => PolicyNode.Run(async node =>
    {
        node.Others = new SilentLeader();
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web");
        await node.StartAsync();
        await node.SettleAsync();
        Put(node, "db", "db", "job");
        await node.PassAsync(s_moment);

        var (unrelated, selected) = (node.AddAsync(node.PodRef("web-0"), "10.244.1.8"), node.AddAsync(node.PodRef("db-0"), "10.244.1.9"));
        await node.PassAsync(s_moment);

        Assert.Equal((true, false), (unrelated.IsCompleted, selected.IsCompleted));
        Assert.Null(await selected);
        Assert.True(node.Changes[^1].Pods.Single() is { Name: "db-0", IsIngressIsolated: true });
    }, isStarted: false);

    [Fact]
    public void A_node_that_can_not_journal_its_changes_does_not_lag() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        node.DiskFault = "the disk is full";
        Put(node, "db", "db", "web");
        await node.PassAsync(TimeSpan.FromSeconds(20));

        Assert.Single(node.State.Rules);
        Assert.Null(NodeLag.Of(node.Queues.GetStatus(), node.Queues.Time.GetUtcNow()));

        node.DiskFault = null;
        await node.SettleAsync();
        Assert.All(node.Queues.GetStatus(), queue => Assert.Equal(0, queue.Depth));
    });

    /// <summary>Journals a change whose flows are never confirmed, so that the following ones wait for a moment.</summary>
    private static async Task BeginPauseAsync(PolicyNode node)
    {
        await node.SettleAsync();
        node.PutPod("pause-0", "app: pause");
        node.Apply("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: pause, namespace: default}
            spec: {podSelector: {matchLabels: {app: pause}}}
            """);
        await node.UntilAsync(state => state.Pods.ContainsKey("default/pause-0"));
        node.Changes.Clear();
    }

    private static void Put(PolicyNode node, string name, string app, string from, int port = 80) => node.Apply($$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: {{name}}, namespace: default}
        spec:
          podSelector: {matchLabels: {app: {{app}} } }
          ingress: [{from: [{podSelector: {matchLabels: {app: {{from}} } } }], ports: [{port: {{port}} }]}]
        """);

    private static string CauseOf(PolicyNode node, string subject) =>
        ((PoliciesChanged)node.Changes.Last(change => change.Rules.Any(rule => $"{rule.Id}" == subject)).Narrow(subject)).Reason;

    private sealed class SilentLeader : IPeerSource
    {
        public Task FollowAsync(ImmutableSortedDictionary<string, string?> sets, Action onAccepted,
            Action<PolicyPeersLine> onLine, CancellationToken cancellationToken) => Task.FromException(new IOException("no other agent answers"));
    }
}
