using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

/// <summary>What a MultiNetworkPolicy has beyond a NetworkPolicy: it is about the interfaces of some network attachments.</summary>
[Trait("Feature", "policies")]
public sealed class MultiNetworkPolicyTests
{
    private const string Web = "shop/web";
    private const string Db = "shop/db";
    private const string OnlyWeb = """{"podSelector": {"matchLabels": {"app": "db"}}, "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}]}""";

    private static readonly NetworkName Lan = new("lan");

    private readonly TestCluster _cluster = new TestCluster()
        .Pod(On(PodOf(Web, "app=web", "10.244.0.5"), "shop/lan", "192.168.0.5"))
        .Pod(On(PodOf(Db, "app=db", "10.244.0.6"), "shop/lan", "192.168.0.6"))
        .Pod(On(PodOf("shop/cron", "app=cron", "10.244.0.7"), "shop/lan", "192.168.0.7"));

    [Theory]
    [InlineData("lan")]
    [InlineData("shop/lan")]
    [InlineData("other/x, lan")]
    public void It_judges_the_interfaces_of_its_attachments_and_no_others(string attachments)
    {
        _cluster.Policies.SetAttachmentNetwork("shop/lan", Lan);
        _cluster.Policy(MultiPolicy("shop/p", attachments, OnlyWeb));
        Assert.True(_cluster.Allows(Web, Db, "tcp/80", Lan));
        Assert.False(_cluster.Allows("shop/cron", Db, "tcp/80", Lan));
        Assert.True(_cluster.Allows("shop/cron", Db, "tcp/80"), "the default network is not its business");
        Assert.Equal([$"{Db}@lan"], _cluster.State.Pods.Keys);
        Assert.Equal(["192.168.0.5/32"], Assert.Single(_cluster.State.Sets).Value.Select(peer => peer.ToString()));
    }

    [Fact]
    public void It_begins_and_ends_with_the_attachments_network()
    {
        _cluster.Policy(MultiPolicy("shop/p", "lan", OnlyWeb)).Settle();
        Assert.True(_cluster.State.IsEmpty);
        _cluster.Policies.SetAttachmentNetwork("shop/lan", Lan);
        Assert.False(_cluster.Allows("shop/cron", Db, "tcp/80", Lan));
        _cluster.Policies.SetAttachmentNetwork("shop/lan", null);
        Assert.True(_cluster.Settle().State.IsEmpty);
    }

    [Fact]
    public void Of_two_attachments_to_one_network_only_the_named_one_counts()
    {
        _cluster.Policies.SetAttachmentNetwork("shop/lan", Lan);
        _cluster.Policies.SetAttachmentNetwork("shop/lan2", Lan);
        _cluster.Pod(On(PodOf("shop/db2", "app=db", "10.244.0.8"), "shop/lan2", "192.168.0.8")).Policy(MultiPolicy("shop/p", "lan2", OnlyWeb)).Settle();
        Assert.Equal(["shop/db2@lan"], _cluster.State.Pods.Keys);
        Assert.Empty(Assert.Single(_cluster.State.Sets).Value);
    }

    [Fact]
    public void A_named_port_without_a_peer_is_that_of_any_pod_on_the_network()
    {
        _cluster.Policies.SetAttachmentNetwork("shop/lan", Lan);
        var other = PodOf("shop/ldap", "app=ldap", "10.244.0.8", "ldap=tcp/389") with
        {
            Networks = ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty.Add("jobs/lan", [IpAddress.Parse("192.168.0.8")]),
        };
        _cluster.Pod(other).Policy(MultiPolicy("shop/p", "lan",
            """{"podSelector": {"matchLabels": {"app": "web"}}, "policyTypes": ["Egress"], "egress": [{"ports": [{"port": "ldap"}]}]}"""));
        Assert.False(_cluster.Allows(Web, "shop/ldap", "tcp/389", Lan));
        _cluster.Policies.SetAttachmentNetwork("jobs/lan", Lan);
        Assert.True(_cluster.Allows(Web, "shop/ldap", "tcp/389", Lan));
        Assert.False(_cluster.Allows(Web, "shop/ldap", "tcp/390", Lan));
    }

    [Fact]
    public void It_judges_a_pod_before_the_api_says_which_networks_the_pod_has()
    {
        _cluster.Policies.SetAttachmentNetwork("shop/lan", Lan);
        _cluster.Policy(MultiPolicy("shop/p", "lan", OnlyWeb)).Pod("shop/new", "app=db", "").Settle();
        Assert.True(_cluster.State.Pods["shop/new@lan"].IsIngressIsolated);
    }

    [Fact]
    public void A_pod_of_unknown_labels_is_closed_on_the_networks_of_its_namespaces_policies()
    {
        _cluster.Policies.SetAttachmentNetwork("shop/lan", Lan);
        _cluster.Policies.ClosePod("shop", "new");
        _cluster.Policy(MultiPolicy("shop/p", "lan", OnlyWeb)).Settle();
        Assert.True(_cluster.State.Pods["shop/new"].AwaitsPolicies);
        Assert.True(_cluster.State.Pods["shop/new@lan"].AwaitsPolicies);
        _cluster.Pod("shop/new", "app=x", "").Settle();
        Assert.Equal([$"{Db}@lan"], _cluster.State.Pods.Keys);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("Lan", "Lan")]
    [InlineData("a/b/c", "a/b/c")]
    public void Without_a_readable_attachment_it_is_for_none(string attachments, string value)
    {
        var problem = Assert.Single(MultiPolicy("shop/p", attachments, OnlyWeb).Problems);
        Assert.Equal(("metadata.annotations[k8s.v1.cni.cncf.io/policy-for]", value), (problem.Field, problem.Value));
    }

    private static PodInfo On(PodInfo pod, string attachment, string address) =>
        pod with { Networks = ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty.Add(attachment, [IpAddress.Parse(address)]) };
}
