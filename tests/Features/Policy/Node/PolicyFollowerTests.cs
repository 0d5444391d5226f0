using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

/// <summary>What the journal says of this node's pods, whatever becomes of policies, labels, the API and the agent.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyFollowerTests
{
    private const string Web = "{podSelector: {matchLabels: {app: web}}}";

    private static readonly PodRef Unborn = new("default", "db-0", "uid-of-nobody");

    [Fact]
    public void A_policy_isolates_its_pods_and_names_who_may_reach_them() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.2.3", "node-b");
        await node.SettleAsync();
        node.PutPolicy("db", Web);
        await node.UntilAsync(s => s.Pods.ContainsKey("default/db-0"));
        var pod = node.State.Pods["default/db-0"];
        Assert.True(pod is { IsIngressIsolated: true, IsEgressIsolated: false, AwaitsPolicies: false });
        var rule = node.State.Rules[Assert.Single(pod.Rules).Rule];
        Assert.Equal("10.244.2.3/32", Assert.Single(node.State.Sets[Assert.Single(rule.Peers!.Value)]).ToString());
        Assert.Equal("NetworkPolicy default/db changed", node.Changes[^1].Reason);
    });

    [Fact]
    public void What_changed_is_named_and_takes_effect() => PolicyNode.Run(async node =>
    {
        node.PutNamespace("shop", "\"team\": \"a\"");
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.2.3", "node-b");
        node.PutPolicy("db", Web);
        await node.UntilAsync(s => s.Sets.Values.Any(m => m.Count == 1));

        node.PutPod("web-1", "app: web", "10.244.2.4", "node-b");
        await node.UntilAsync(s => s.Sets.Values.Any(m => m.Count == 2));
        Assert.Equal("Pod default/web-1 changed", node.Changes[^1].Reason);

        node.PutPod("db-0", "app: former");
        await node.UntilAsync(s => s.IsEmpty);
        Assert.Equal("Pod default/db-0 changed", node.Changes[^1].Reason);
        node.PutPod("db-0", "app: db");
        await node.UntilAsync(s => s.Pods.Count == 1);

        await node.DeleteAsync(NetworkPolicyObject.Resource, "default", "db");
        await node.UntilAsync(s => s.IsEmpty);
        Assert.Equal("NetworkPolicy default/db was deleted", node.Changes[^1].Reason);
    });

    [Fact]
    public void A_new_policy_does_not_wait_behind_the_changes_of_a_slowed_stream() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        node.PutPolicy("db", Web);
        await node.SettleAsync();
        for (var round = 0; round < RepeatLimiter.MaxRepeats + 50; round++)
        {
            node.PutPod("web-0", round % 2 == 0 ? "app: web" : "app: other", "10.244.2.3", "node-b");
            await node.PassAsync(TimeSpan.FromMilliseconds(2));
            node.Follower.OnReconciled(node.Fold.State.Ordering);
            await node.PassAsync(TimeSpan.FromMilliseconds(20));
        }
        Assert.Single(node.Fold.RepeatLimiter.LoopingStreams);

        node.PutPolicy("late", Web);
        await node.SettleAsync();

        Assert.Contains(node.State.Rules.Values, rule => rule.Policy.Name == "late");
    });

    [Fact]
    public void A_change_is_timed_until_its_flows_are_confirmed() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        node.Follower.OnReconciled(node.Fold.State.Ordering);
        node.Applied.Clear();
        node.PutPolicy("db", Web);
        await node.SettleAsync();
        node.Follower.OnReconciled(node.Fold.State.Ordering - 1);
        Assert.Empty(node.Applied);
        node.Follower.OnReconciled(node.Fold.State.Ordering);
        Assert.Equal(TimeSpan.FromSeconds(5), Assert.Single(node.Applied));
    });

    [Fact]
    public void A_namespaces_annotation_decides_whether_drops_are_logged() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        node.PutPolicy("db", Web);
        await node.UntilAsync(s => s.Pods.Count == 1);
        Assert.False(node.State.LogsDrops);
        Annotate("true");
        await node.UntilAsync(s => s.Pods["default/db-0"].LogsDrops);
        Annotate("yes");
        await node.UntilAsync(s => !s.LogsDrops);
        Assert.Contains("Warning: Namespace default, metadata.annotations[fabric.cni.dev/log-drops] is yes: must be true or false; dropped packets are not logged",
            node.Api.Lines);

        void Annotate(string value) => node.Apply(
            "{apiVersion: v1, kind: Namespace, metadata: {name: default, annotations: {fabric.cni.dev/log-drops: '" + value + "'}}}");
    });

    [Fact]
    public void A_namespaces_label_decides_who_is_a_peer() => PolicyNode.Run(async node =>
    {
        node.PutNamespace("default", "\"team\": \"b\"");
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.2.3", "node-b");
        node.PutPolicy("db", "{namespaceSelector: {matchLabels: {team: a}}}");
        await node.UntilAsync(s => s.Sets.Count == 1);
        Assert.Empty(node.State.Sets.Values.Single());
        node.PutNamespace("default", "\"team\": \"a\"");
        await node.UntilAsync(s => s.Sets.Values.Single().Count == 1);
        Assert.Equal("Namespace default changed", node.Changes[^1].Reason);
    });

    [Fact]
    public void A_pod_is_isolated_before_its_port_is_requested() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        await node.SettleAsync();
        node.PutPod("db-0", "app: db");
        // The watch has not brought it yet.
        Assert.Null(await node.AddAsync(node.PodRef("db-0"), "10.244.1.5"));
        Assert.True(node.Changes[^1].Pods.Single() is { Name: "db-0", IsIngressIsolated: true, AwaitsPolicies: false });
        Assert.Empty(node.Closed);
    });

    [Fact]
    public void A_pod_that_no_policy_selects_is_attached_without_a_write_or_a_question() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("web-0", "app: web");
        await node.SettleAsync();
        var (changes, requests) = (node.Changes.Count, node.Api.Requests.Count);
        var ready = node.Follower.PrepareAsync(node.PodRef("web-0"), null, default);
        Assert.True(ready.IsCompletedSuccessfully);
        Assert.Null(await ready);
        Assert.Equal((changes, requests), (node.Changes.Count, node.Api.Requests.Count));
    });

    [Fact]
    public void While_the_api_does_not_answer_a_new_pod_is_closed_until_it_is_known() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        var db = node.PodRef("db-0");
        await node.AddAsync(db, "10.244.1.5");
        node.PutPod("db-1", "app: db");
        node.PutPod("other", "app: other");
        var (isolated, free) = (node.PodRef("db-1"), node.PodRef("other"));
        node.Api.Api.Before = (_, _) => throw new KubernetesException("GET", ApiFault.Unreachable, "no answer", hadNoEffect: true);
        node.Api.Api.BreakWatches(ApiFault.Unreachable);
        await node.RestartAsync();

        Assert.Null(await node.AddAsync(isolated, "10.244.1.6"));
        Assert.Null(await node.AddAsync(free, "10.244.1.7"));
        Assert.Null(await node.Follower.PrepareAsync(db, null, default));
        Assert.Equal(["default/db-1", "default/other"], node.Closed);
        Assert.True(node.State.Pods["default/db-1"].AwaitsPolicies && node.State.Pods["default/other"].AwaitsPolicies);
        Assert.False(node.State.Pods["default/db-0"].AwaitsPolicies);

        node.Api.Api.Before = null;
        await node.UntilAsync(s => s.Pods.Count == 2 && s.Pods.Values.All(p => !p.AwaitsPolicies && p.IsIngressIsolated));
    });

    [Fact]
    public void Without_any_policy_a_new_pod_is_open_whether_the_api_answers_or_not() => PolicyNode.Run(async node =>
    {
        await node.SettleAsync();
        node.Api.Api.Before = (_, _) => throw new KubernetesException("GET", ApiFault.Unreachable, "no answer", hadNoEffect: true);
        node.Api.Api.BreakWatches(ApiFault.Unreachable);
        Assert.Null(await node.AddAsync(Unborn, "10.244.1.5"));
        await node.RestartAsync();
        Assert.Null(await node.AddAsync(Unborn with { Name = "db-1" }, "10.244.1.6"));
        Assert.Empty(node.Closed);
        Assert.Empty(node.State.Pods);
        node.Api.Api.Before = null;
        node.PutPod("db-1", "app: db");
        node.PutPolicy("db", Web);
        await node.UntilAsync(s => s.Pods.ContainsKey("default/db-1"));
    });

    [Fact]
    public void A_restarted_agent_holds_to_its_journal_until_the_api_has_told_everything() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.2.3", "node-b");
        await node.SettleAsync();
        await node.AddAsync(node.PodRef("db-0"), "10.244.1.5");
        var (state, changes) = (node.State, node.Changes.Count);
        node.Api.Api.Before = (request, _) => request.Kind.Plural == "networkpolicies"
            ? throw new KubernetesException("LIST", ApiFault.Unavailable, "it starts", hadNoEffect: true) : Task.CompletedTask;
        await node.RestartAsync();
        await node.SettleAsync();
        Assert.Equal(changes, node.Changes.Count);
        await node.DeleteAsync(NetworkPolicyObject.Resource, "default", "db");
        await node.SettleAsync();
        Assert.Equal(state.Pods["default/db-0"], node.State.Pods["default/db-0"]);
        node.Api.Api.Before = null;
        await node.UntilAsync(s => s.IsEmpty);
        Assert.Equal("the cluster's policies have been read", node.Changes[^1].Reason);
    });

    [Fact]
    public void After_a_release_without_policies_everything_is_judged_anew() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        await node.RunOlderReleaseAsync();
        Assert.True(node.State.IsEmpty);
        node.Attach(node.PodRef("db-0"), "10.244.1.5");
        await node.UntilAsync(s => s.Pods.Count == 1 && s.HasSynced);
        Assert.True(node.State.Pods["default/db-0"].IsIngressIsolated);
    });

    [Fact]
    public void After_a_lost_journal_no_pod_is_isolated_before_it_is_known_who_may_reach_it() => PolicyNode.Run(async node =>
    {
        node.Others = new NoOtherAgent();
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.2.3", "node-b");
        await node.StartAsync();
        node.Attach(node.PodRef("db-0"), "10.244.1.5");
        await node.UntilAsync(s => s.Pods.ContainsKey("default/db-0"));
        Assert.Contains(node.State.Sets.Values, s => s.Any(p => p.Block.Network == IpAddress.Parse("10.244.2.3")));
    }, isStarted: false);

    /// <summary>This agent has to watch all pods itself, and begins with that after some seconds.</summary>
    private sealed class NoOtherAgent : IPeerSource
    {
        public Task FollowAsync(
            ImmutableSortedDictionary<string, string?> sets, Action onAccepted, Action<PolicyPeersLine> onLine, CancellationToken cancellationToken) =>
            Task.FromException(new IOException("no other agent answers"));
    }

    [Fact]
    public void A_change_that_can_not_be_journalled_holds_up_its_pod() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        await node.SettleAsync();
        node.PutPod("db-0", "app: db");
        node.DiskFault = "the disk is full";
        Assert.Contains("the disk is full", await node.AddAsync(node.PodRef("db-0"), "10.244.1.5"));
        // The answer is lost, and the append repeated: it must be there once.
        node.LosesAnswers = true;
        await node.SettleAsync();
        (node.DiskFault, node.LosesAnswers) = (null, false);
        await node.SettleAsync();
        Assert.Null(await node.AddAsync(node.PodRef("db-0"), "10.244.1.5"));
        Assert.Single(node.Changes, c => c.Pods.Length == 1);
    });

    [Fact]
    public void A_container_without_a_pod_is_judged_as_one_without_labels() => PolicyNode.Run(async node =>
    {
        await node.SettleAsync();
        Assert.Null(await node.AddAsync(Unborn, "10.244.1.5"));
        Assert.Empty(node.State.Pods);
        node.Apply("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: none, namespace: default}
            spec: {podSelector: {}}
            """);
        await node.UntilAsync(s => s.Pods.Count == 1);
        node.Detach(Unborn);
        await node.UntilAsync(s => s.IsEmpty);
    });

    [Fact]
    public void The_address_of_a_pod_here_counts_before_the_api_has_it() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web");
        await node.SettleAsync();
        Assert.Empty(node.State.Sets.Values.Single());
        await node.AddAsync(node.PodRef("web-0"), "10.244.1.9");
        await node.UntilAsync(s => s.Sets.Values.Single().Count == 1);
        Assert.Equal("10.244.1.9/32", node.State.Sets.Values.Single().Single().ToString());
    });

    [Fact]
    public void A_node_that_joins_is_in_the_blocks_that_have_its_address() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        node.PutPolicy("db", "{ipBlock: {cidr: 203.0.113.0/24}}");
        node.Meet("node-b", "10.244.2.0/24", "172.30.0.2");
        await node.UntilAsync(s => s.Sets.Count == 1);
        Assert.Equal("203.0.113.0/24", string.Join(' ', node.State.Sets.Values.Single()));
        node.Meet("node-b", "10.244.2.0/24", "172.30.0.2", "203.0.113.2");
        await node.UntilAsync(s => s.Sets.Values.Single().Count == 2);
        Assert.Equal("10.244.2.2/32 203.0.113.0/24", string.Join(' ', node.State.Sets.Values.Single()));
        Assert.Equal("Node node-b changed", node.Changes[^1].Reason);
    });

    [Theory]
    [InlineData("node-a")]
    [InlineData("node-b")]
    public void A_pod_that_gets_the_address_of_a_deleted_one_has_its_own_rights(string on) => PolicyNode.Run(async node =>
    {
        var isHere = on == "node-a";
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.1.9", on);
        await node.SettleAsync();
        if (isHere)
            await node.AddAsync(node.PodRef("web-0"), "10.244.1.9");
        await node.SettleAsync();
        Assert.Equal("10.244.1.9/32", node.State.Sets.Values.Single().Single().ToString());
        // The object stays with its phase and its address, however long its end takes.
        await node.DeleteAsync(PodObject.Resource, "default", "web-0");
        if (isHere)
            node.Detach(node.PodRef("web-0"));
        node.PutPod("job-0", "app: job", isHere ? "" : "10.244.1.9", on);
        if (isHere)
            await node.AddAsync(node.PodRef("job-0"), "10.244.1.9");
        await node.UntilAsync(s => s.Sets.Values.Single().IsEmpty);
    });
}
