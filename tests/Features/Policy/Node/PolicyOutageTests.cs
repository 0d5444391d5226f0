using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Node.Tests.Policies;

/// <summary>Policies hold without the journal, without a right, and for the sandbox of a deleted Pod.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyOutageTests
{
    private const string Web = "{podSelector: {matchLabels: {app: web}}}";

    [Fact]
    public void A_change_takes_effect_on_a_full_disk_and_is_journalled_later() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.2.3", "node-b");
        await node.SettleAsync();
        var journalled = node.Changes.Count;
        node.DiskFault = "the disk is full";

        node.PutPolicy("db", Web);
        await node.UntilAsync(s => s.Pods.ContainsKey("default/db-0") && s.Sets.Values.Single().Count == 1);
        node.PutPod("web-0", "app: job", "10.244.2.3", "node-b");
        await node.UntilAsync(s => s.Sets.Values.Single().IsEmpty);

        Assert.Equal(journalled, node.Changes.Count);
        Assert.Contains("changes of policies are in effect, but not in the journal yet: the disk is full", node.Follower.GetStatus().Conditions);
        var (enforced, stored) = (node.State, node.Unjournalled.Stored.Values.Single());
        await node.SettleAsync();
        // The retries of the journal serialize nothing.
        Assert.Same(stored, node.Unjournalled.Stored.Values.Single());
        node.DiskFault = null;
        await node.SettleAsync();
        Assert.Contains("while the journal could not be written", node.Changes[^1].Reason, StringComparison.Ordinal);
        Assert.True(node.Changes.Aggregate(PolicyState.Empty, (state, change) => state.Apply(0, change)).ChangeTo(enforced, "").IsEmpty);
        Assert.Empty(node.Follower.GetStatus().Conditions);
        Assert.Empty(node.Unjournalled.Stored);
    });

    [Fact]
    public void An_unjournalled_change_outlasts_the_agent_and_stays_out_of_snapshots() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        node.DiskFault = "the disk is full";
        node.PutPolicy("db", Web);
        await node.UntilAsync(s => s.Pods.Count == 1);
        await node.Fold.SaveSnapshotAsync(default);
        Assert.Empty(NodeStateSnapshot.Read(await node.Fold.Journal.ReadSnapshotAsync(NodeStateSnapshot.Id, default))!.Policies.Pods);

        Refuse(node, "", ApiFault.Unreachable);
        await node.RestartAsync();
        Assert.True(node.State.Pods["default/db-0"].IsIngressIsolated);

        node.DiskFault = null;
        await node.SettleAsync();
        Assert.Single(node.Changes[^1].Pods);
    });

    [Theory]
    [InlineData("networkpolicies")]
    [InlineData("clustertrafficpolicies")]
    [InlineData("namespaces")]
    public void New_pods_are_closed_while_the_agent_may_not_read_a_kind(string plural) => PolicyNode.Run(async node =>
    {
        node.PutPod("old", "app: web");
        await node.SettleAsync();
        await node.AddAsync(node.PodRef("old"), "10.244.1.4");
        Refuse(node, plural, ApiFault.Forbidden);
        await node.RestartAsync();
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();

        Assert.Null(await node.AddAsync(node.PodRef("db-0"), "10.244.1.5"));
        await node.RestartAsync();
        await node.SettleAsync();

        Assert.True(Assert.Single(node.State.Pods.Values) is { Name: "db-0", AwaitsPolicies: true });
        Assert.Contains(node.Follower.GetStatus().Conditions, c => c.Contains("ClusterRole", StringComparison.Ordinal));
        node.Api.Api.Before = null;
        await node.UntilAsync(s => s.Pods.IsEmpty);
    });

    [Fact]
    public void A_pod_that_is_closed_before_the_policies_are_read_is_closed_on_its_virtual_network_too() => PolicyNode.Run(async node =>
    {
        node.PutPod("db-0", "app: db");
        Refuse(node, "networkpolicies", ApiFault.Forbidden);
        await node.RestartAsync();
        Assert.Null(await node.Follower.PrepareAsync(node.PodRef("db-0"), new NetworkName("blue"), default));
        Assert.True(node.State.PoliciesOf(node.PodRef("db-0"), new NetworkName("blue"))?.AwaitsPolicies);
    }, isStarted: false);

    [Fact]
    public void The_last_known_rules_follow_their_peers_while_policies_may_not_be_read() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web", "10.244.2.3", "node-b");
        await node.UntilAsync(s => s.Sets.Values.Any(members => members.Count == 1));
        Refuse(node, "networkpolicies", ApiFault.Forbidden);
        await node.RestartAsync();

        node.PutPod("web-0", "app: job", "10.244.2.3", "node-b");

        await node.UntilAsync(s => s.Sets.Values.Single().IsEmpty);
        Assert.Single(node.State.Rules);
    });

    [Fact]
    public void A_local_pod_stays_in_the_last_known_sets_until_the_nodes_pods_are_read() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        node.PutPod("web-0", "app: web");
        await node.SettleAsync();
        await node.AddAsync(node.PodRef("web-0"), "10.244.1.5");
        await node.SettleAsync();
        Refuse(node, "networkpolicies", ApiFault.Forbidden);
        var (refusePolicies, podRequests) = (node.Api.Api.Before!, 0);
        // The first request for pods is that for the node's own.
        node.Api.Api.Before = (request, token) => request.Kind.Plural == "pods" && ++podRequests == 1
            ? Task.Delay(Timeout.InfiniteTimeSpan, node.Queues.Time, token)
            : refusePolicies(request, token);

        await node.RestartAsync();
        await node.SettleAsync();

        Assert.Single(node.State.Sets.Values.Single());
    });

    [Fact]
    public void The_sandbox_of_a_deleted_Pod_is_closed_when_another_Pod_takes_its_name() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        var old = node.PodRef("db-0");
        await node.AddAsync(old, "10.244.1.5");

        node.ForceDeletePod("db-0");
        node.PutPod("db-0", "app: unselected");
        await node.AddAsync(node.PodRef("db-0"), "10.244.1.6");

        Assert.Null(node.State.PoliciesOf(node.PodRef("db-0"), null));
        Assert.True(node.State.PoliciesOf(old, null)?.AwaitsPolicies);
        Assert.Equal([old.Uid], node.Changes.Single(change => change.RemovedPods.Contains("default/db-0")).DeletedPods!.Value.ToArray());
        node.Detach(old);
        await node.UntilAsync(s => s.IsEmpty);
    });

    [Fact]
    public void The_sandbox_of_a_deleted_Pod_is_closed_before_its_namespace_can_get_another_owner() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("web-0", "app: web");
        await node.SettleAsync();
        var old = node.PodRef("web-0");
        await node.AddAsync(old, "10.244.1.5");
        await node.SettleAsync();
        Assert.Null(node.State.PoliciesOf(old, null));

        node.ForceDeletePod("web-0");
        await node.SettleAsync();

        Assert.True(node.State.PoliciesOf(old, null)?.IsDeleted);
        node.Detach(old);
        await node.UntilAsync(s => s.IsEmpty);
    });

    [Fact]
    public void The_sandbox_of_a_deleted_Pod_does_not_lose_its_isolation_when_the_agent_restarts() => PolicyNode.Run(async node =>
    {
        node.PutPolicy("db", Web);
        node.PutPod("db-0", "app: db");
        await node.SettleAsync();
        var old = node.PodRef("db-0");
        await node.AddAsync(old, "10.244.1.5");
        node.ForceDeletePod("db-0");

        await node.RestartAsync();
        await node.SettleAsync();

        Assert.True(node.State.PoliciesOf(old, null)?.AwaitsPolicies);
    });

    /// <param name="plural">Empty for all kinds.</param>
    private static void Refuse(PolicyNode node, string plural, ApiFault fault) => node.Api.Api.Before = (request, _) =>
        plural.Length == 0 || request.Kind.Plural == plural
            ? throw new KubernetesException($"{request}", fault, "refused on demand", hadNoEffect: true)
            : Task.CompletedTask;
}
