using Fabric.Kubernetes;
using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

[Trait("Feature", "policies")]
public sealed class AuditModeTests
{
    private const string Web = "shop/web", Db = "shop/db", Cron = "shop/cron";

    private static readonly PolicyDefinition s_onlyWeb = NetworkPolicy("shop/db",
        """{"podSelector": {"matchLabels": {"app": "db"}}, "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}]}""");

    private static readonly PolicyDefinition s_denyAll = ClusterPolicy("deny",
        """{"tier": "Admin", "priority": 5, "subject": {"namespaces": {}}, "ingress": [{"action": "Deny", "from": [{"namespaces": {}}]}]}""");

    private readonly TestCluster _cluster = new TestCluster().Namespace("shop", "")
        .Pod(Web, "app=web", "10.244.0.5").Pod(Db, "app=db", "10.244.0.6").Pod(Cron, "app=cron", "10.244.0.7");

    [Fact]
    public void An_audited_policy_isolates_nothing_and_says_what_it_would_drop()
    {
        Assert.True(_cluster.Policy(s_onlyWeb with { IsAudited = true }).Allows(Cron, Db, "tcp/80"));
        Assert.Equal((PolicyOutcome.Accepted, PolicyOutcome.NoRule), (WouldBe("10.244.0.5"), WouldBe("10.244.0.7")));
        Assert.False(_cluster.Policy(s_onlyWeb).Allows(Cron, Db, "tcp/80"));
        Assert.Same(AuditedPolicies.None, _cluster.Policies.GetAuditedPolicies());
    }

    [Fact]
    public void An_audited_allow_rule_admits_no_client_that_another_policy_keeps_out()
    {
        _cluster.Policy(NetworkPolicy("shop/default-deny", "{}")).Policy(s_onlyWeb with { IsAudited = true });
        Assert.False(_cluster.Allows(Web, Db, "tcp/80"));
        Assert.Equal(PolicyOutcome.Accepted, WouldBe("10.244.0.5"));
        Assert.True(_cluster.Policy(s_onlyWeb).Allows(Web, Db, "tcp/80"));
    }

    [Theory]
    [InlineData("Accept")]
    [InlineData("Pass")]
    public void An_audited_cluster_rule_skips_no_deny_rule(string action)
    {
        var first = ClusterPolicy("first",
            $$$"""{"tier": "Admin", "priority": 1, "subject": {"namespaces": {}}, "ingress": [{"action": "{{{action}}}", "from": [{"namespaces": {}}]}]}""");
        Assert.False(_cluster.Policy(s_denyAll).Policy(first with { IsAudited = true }).Allows(Web, Db, "tcp/80"));
        Assert.True(_cluster.Policy(first).Allows(Web, Db, "tcp/80"));
    }

    [Fact]
    public void An_audited_deny_rule_drops_nothing()
    {
        Assert.True(_cluster.Policy(s_denyAll with { IsAudited = true }).Allows(Web, Db, "tcp/80"));
        Assert.Equal(PolicyOutcome.Denied, WouldBe("10.244.0.5"));
    }

    [Fact]
    public void A_namespace_audits_its_own_policies_but_not_the_clusters()
    {
        _cluster.Policy(s_onlyWeb).Policies.SetNamespace("shop", Labels(""), isAudited: true);
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.False(_cluster.Policy(s_denyAll).Allows(Cron, Db, "tcp/80"));
    }

    [Theory]
    [InlineData("true", true, false)]
    [InlineData("false", false, false)]
    [InlineData("yes", false, true)]
    public void Only_true_turns_it_on(string value, bool isAudited, bool isProblem)
    {
        var (audited, problem) = PolicyReader.IsAudited(new ObjectMeta("db") with { Annotations = Labels($"{PolicyReader.Audit}={value}") });
        Assert.Equal((isAudited, isProblem), (audited, problem is not null));
    }

    private PolicyOutcome WouldBe(string source) =>
        new PolicyEvaluator(_cluster.State).Evaluate(_cluster.Policies.GetAuditedPolicies().Pods[Db], PolicyDirection.Ingress,
        new ConnectionTuple(IpAddress.Parse(source), IpAddress.Parse("10.244.0.6"), PortRange.Tcp, 80)).Outcome;
}
