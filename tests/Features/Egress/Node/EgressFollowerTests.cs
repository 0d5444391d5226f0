using Fabric.Actors;
using Fabric.Egress;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Node.Tests.Egress;

/// <summary>What the journal says of how this node's pods leave the cluster, whatever becomes of objects, labels and the agent.</summary>
[Trait("Feature", "egress")]
public sealed class EgressFollowerTests
{
    [Fact]
    public void The_first_object_comes_with_what_it_means_for_all_pods_and_the_last_takes_all_with_it() => EgressNode.Run(async node =>
    {
        node.Attach(node.PutPod("web", "app: web"), 3);
        node.Attach(node.PutPod("db", "app: db"), 4);
        await node.SettleAsync();
        Assert.Empty(node.Written);

        node.Put("billing", 1, "pods app=web in namespace default");
        await node.SettleAsync();
        Assert.Equal("db:- web:billing", node.Pods);
        Assert.Equal("EgressAddress billing changed: EgressAddress billing leaves under 192.0.2.1 at node node-b; 2 pods",
            Assert.Single(node.Written).Summarize());

        node.Delete("billing");
        await node.SettleAsync();
        Assert.True(node.Fold.State.Egress is { IsEmpty: true, Pods.IsEmpty: true });
        Assert.Equal("EgressAddress billing was deleted: 2 pods", node.Written[^1].Summarize());
    });

    [Fact]
    public void A_batch_names_the_object_behind_each_change() => EgressNode.Run(async node =>
    {
        node.Attach(node.PutPod("web", "app: web"), 3);
        node.Attach(node.PutPod("db", "app: db"), 4);
        node.Put("old", 1, "pods app=db in namespace default");
        node.Put("moved", 2, "pods app=other in namespace default");
        await node.SettleAsync();

        node.Delete("old");
        node.Put("moved", 2, "pods app=web in namespace default");
        for (var number = 10; number < 20; number++)
            node.Put($"new{number}", number, "pods app=other in namespace default");
        await node.SettleAsync();

        Assert.Equal(2, node.Written.Count);
        Assert.Equal("EgressAddress moved changed: 1 pod", Narrow("default/web"));
        Assert.Equal("EgressAddress old was deleted: 1 pod", Narrow("default/db"));
        Assert.All((string[])["new19#19", "egress-address/new19"],
            subject => Assert.Equal("EgressAddress new19 changed: EgressAddress new19 leaves under 192.0.2.19 at node node-b", Narrow(subject)));

        string Narrow(string subject) => ((EgressChanged)node.Written[1].Narrow(subject)).Summarize();
    });

    [Fact]
    public void Pods_are_judged_as_they_come_and_when_labels_change() => EgressNode.Run(async node =>
    {
        node.Put("billing", 1, "pods app=web in namespaces team=a");
        var web = node.PutPod("web", "app: web");
        node.Attach(web, 3);
        await node.SettleAsync();
        Assert.Equal("web:-", node.Pods);
        node.PutNamespace("\"team\": \"a\"");
        await node.SettleAsync();
        Assert.Equal("web:billing", node.Pods);
        node.PutPod("web", "app: former");
        await node.SettleAsync();
        Assert.Equal("web:-", node.Pods);
        node.Detach(web);
        await node.SettleAsync();
        Assert.Equal("", node.Pods);
    });

    [Fact]
    public void Changes_that_undo_each_other_without_a_pause_are_slowed_and_the_last_one_takes_effect() => EgressNode.Run(async node =>
    {
        node.Attach(node.PutPod("web", "app: web"), 3);
        for (var round = 1; round <= 4 * RepeatLimiter.MaxRepeats; round++)
        {
            node.Put("billing", 1, node.Pods == "web:-" ? "pods app=web in namespace default" : "pods app=db in namespace default");
            await Task.Delay(TimeSpan.FromMilliseconds(9), node.Time);
            node.Reconcile();
        }

        Assert.Contains("node-egress/node-a keeps repeating", Assert.Single(node.Fold.RepeatLimiter.Faults), StringComparison.Ordinal);
        node.Put("billing", 1, "pods app=web in namespace default");
        await node.SettleAsync();
        Assert.InRange(node.Written.Count, RepeatLimiter.MaxRepeats, RepeatLimiter.MaxRepeats + 50);
        Assert.Equal("web:billing", node.Pods);
    });

    [Fact]
    public void Of_two_objects_that_select_a_pod_the_earlier_one_counts() => EgressNode.Run(async node =>
    {
        node.Attach(node.PutPod("web", "app: web"), 3);
        node.Put("new", 2, "pods");
        node.Put("old", 1, "pods");
        await node.SettleAsync();
        Assert.Equal("web:old", node.Pods);
        node.Delete("old");
        await node.SettleAsync();
        Assert.Equal("web:new", node.Pods);
    });

    [Fact]
    public void A_container_without_a_Pod_has_no_labels() => EgressNode.Run(async node =>
    {
        node.Put("billing", 1, "pods app=web");
        node.Put("others", 2, "pods !app");
        node.Attach(new PodRef("default", "stranger", "uid-of-nobody"), 3);
        await node.SettleAsync();
        Assert.Equal("stranger:others", node.Pods);
    });

    [Fact]
    public void Without_the_API_a_new_pod_waits_and_a_known_one_stays_as_it_is() => EgressNode.Run(async node =>
    {
        node.Put("billing", 1, "pods app=web");
        node.Attach(node.PutPod("web", "app: web"), 3);
        await node.SettleAsync();
        var db = node.PutPod("db", "app: db");
        node.IsApiReachable = false;
        await node.RestartAsync();
        node.Attach(db, 4);
        await node.SettleAsync();
        Assert.Equal("web:billing", node.Pods);
        node.IsApiReachable = true;
        await Task.Delay(TimeSpan.FromMinutes(1), node.Time);
        Assert.Equal("db:- web:billing", node.Pods);
    });

    [Fact]
    public void Before_the_clusters_streams_are_read_what_was_true_last_holds() => EgressNode.Run(async node =>
    {
        node.Put("billing", 1, "pods");
        node.Attach(node.PutPod("web", "app: web"), 3);
        await node.SettleAsync();
        node.IsClusterKnown = false;
        node.Delete("billing");
        await node.RestartAsync();
        await node.SettleAsync();
        Assert.Equal("web:billing", node.Pods);
        Assert.Single(node.Written, e => !e.Paths.IsEmpty);
    });

    [Fact]
    public void A_pod_that_is_on_a_virtual_network_alone_is_told_once_that_nothing_leads_out() => EgressNode.Run(async node =>
    {
        node.Attach(node.PutPod("blue", "app: web"), 3, "blue");
        node.Attach(node.PutPod("other", "app: db"), 4, "blue");
        node.Put("billing", 1, "pods app=web");
        await node.SettleAsync();
        node.Put("billing", 1, "pods app=web", holder: null);
        await node.SettleAsync();
        Assert.StartsWith("default/blue: EgressAddress billing selects this pod, whose network has no route out", Assert.Single(node.Told),
            StringComparison.Ordinal);
        Assert.Equal("", node.Pods);
    });

    [Fact]
    public void Addresses_of_Services_are_known_while_there_is_an_object() => EgressNode.Run(async node =>
    {
        node.Services = [IpAddress.Parse("192.0.2.80")];
        node.Put("billing", 1, "pods");
        await node.SettleAsync();
        Assert.Equal("192.0.2.80", Assert.Single(node.Fold.State.Egress.Services).ToString());
        node.Services = [];
        node.Changes.Raise();
        await node.SettleAsync();
        Assert.Empty(node.Fold.State.Egress.Services);
        Assert.Equal("the LoadBalancer IPs changed", node.Written[^1].Reason);
    });

    [Fact]
    public void A_change_takes_effect_on_a_full_disk_and_is_journalled_later() => EgressNode.Run(async node =>
    {
        node.Attach(node.PutPod("web", "app: web"), 3);
        node.DiskFault = "disk full";
        node.Put("billing", 1, "pods");
        await node.SettleAsync();
        Assert.Equal(("web:billing", 0), (node.Pods, node.Written.Count));
        node.DiskFault = null;
        await node.SettleAsync();
        Assert.Equal(("web:billing", 1), (node.Pods, node.Written.Count));
    });

    [Fact]
    public void A_new_pod_waits_for_the_first_object_which_waits_only_briefly_for_labels() => EgressNode.Run(async node =>
    {
        node.Api.Api.Before = (_, _) => throw new KubernetesException("GET", ApiFault.Unreachable, "no answer", hadNoEffect: true);
        node.Attach(new PodRef("default", "unknown", "uid-1"), 3);
        node.Put("billing", 1, "pods");

        var prepared = node.Follower.PrepareAsync(null!, default);

        Assert.False(prepared.IsCompleted);
        Assert.Null(await prepared);
        Assert.Equal((false, ""), (node.Fold.State.Egress.IsEmpty, node.Pods));
    });

    [Fact]
    public void The_host_forgets_connections_of_pods_that_leave_another_way_but_only_after_the_flows_have_changed() => EgressNode.Run(async node =>
    {
        node.Attach(node.PutPod("web", "app: web"), 3);
        node.Attach(node.PutPod("db", "app: db"), 4);
        node.Put("billing", 1, "pods app=web");
        await node.SettleAsync();
        Assert.Empty(node.Forgotten);
        node.Reconcile();
        Assert.Equal(["10.244.1.3"], node.Forgotten);
        node.Put("billing", 1, "pods app=db");
        await node.SettleAsync();
        node.Reconcile();
        Assert.Equal(["10.244.1.3", "10.244.1.3", "10.244.1.4"], node.Forgotten.Order(StringComparer.Ordinal));
    });
}
