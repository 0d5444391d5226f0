using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

/// <summary>What k-vswitch gets wrong about NetworkPolicies, and Fabric's users must not meet again.</summary>
[Trait("Feature", "policies")]
public sealed class KVswitchDefectTests
{
    private const string Web = "shop/web";
    private const string Db = "shop/db";
    private const string Cron = "jobs/cron";
    private const string World = "198.51.100.7";

    private readonly TestCluster _cluster = new TestCluster()
        .Namespace("shop", "team=a").Namespace("jobs", "team=b")
        .Pod(Web, "app=web", "10.244.0.5", "http=tcp/8080")
        .Pod(Db, "app=db", "10.244.0.6")
        .Pod(Cron, "app=cron", "10.244.1.7");

    [Fact]
    public void A_policy_isolates_only_the_directions_of_its_types()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"policyTypes": ["Ingress"]}"""));
        Assert.True(_cluster.Allows(Web, Cron, "tcp/80"));
        _cluster.Policy(NetworkPolicy("shop/p", """{"policyTypes": ["Egress"]}"""));
        Assert.True(_cluster.Allows(Cron, Web, "tcp/80"));
    }

    [Fact]
    public void An_isolated_pod_needs_no_rule_for_replies_to_its_own_connections()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"podSelector": {"matchLabels": {"app": "web"}}}"""));
        Assert.True(_cluster.Allows(Web, Cron, "tcp/80"));
        Assert.False(_cluster.Allows(Cron, Web, "tcp/80"));
    }

    [Fact]
    public void One_pods_egress_rule_does_not_open_another_pods_ingress()
    {
        _cluster.Policy(NetworkPolicy("jobs/egress", """{"policyTypes": ["Egress"], "egress": [{}]}""")).Policy(NetworkPolicy("shop/deny", "{}"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.True(_cluster.Allows(Cron, World, "tcp/80"));
    }

    [Fact]
    public void Match_expressions_count()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"podSelector": {"matchExpressions": [{"key": "app", "operator": "In", "values": ["db"]}]}}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.True(_cluster.Allows(Cron, Web, "tcp/80"));
    }

    [Fact]
    public void A_namespace_selector_alone_means_all_pods_there()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"from": [{"namespaceSelector": {"matchLabels": {"team": "b"}}}]}]}"""));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.False(_cluster.Allows(Web, Db, "tcp/80"));
    }

    [Fact]
    public void A_block_is_allowed_only_to_the_rules_ports()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"from": [{"ipBlock": {"cidr": "198.51.100.0/24"}}], "ports": [{"port": 80}]}]}"""));
        Assert.True(_cluster.Allows(World, Db, "tcp/80"));
        Assert.False(_cluster.Allows(World, Db, "tcp/81"));
    }

    [Fact]
    public void A_named_port_is_that_port_alone_and_a_missing_one_is_all()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"ports": [{"port": "http"}]}]}"""));
        Assert.True(_cluster.Allows(Cron, Web, "tcp/8080"));
        Assert.False(_cluster.Allows(Cron, Web, "tcp/80"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/8080"));
        Assert.True(_cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"ports": [{"protocol": "TCP"}]}]}""")).Allows(Cron, Web, "tcp/80"));
    }

    [Fact]
    public void An_exception_limits_only_its_own_block()
    {
        _cluster.Policy(NetworkPolicy("shop/a", """{"ingress": [{"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["10.244.0.0/16"]}}]}]}"""))
            .Policy(NetworkPolicy("shop/b", """{"ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}]}"""));
        Assert.True(_cluster.Allows(Web, Db, "tcp/80"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
    }

    [Fact]
    public void Port_ranges_and_sctp_count()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"ports": [{"port": 80, "endPort": 90}, {"protocol": "SCTP", "port": 7}]}]}"""));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/85"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/91"));
        Assert.True(_cluster.Allows(Cron, Db, "sctp/7"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/7"));
    }
}
