using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

[Trait("Feature", "policies")]
public sealed class NamespaceBudgetTests
{
    private const int Budget = 1000;

    private const string Client = "198.51.100.1";

    private readonly TestCluster _cluster = new TestCluster(Budget).Pod("shop/db", "app=db", "10.244.1.5").Pod("blog/db", "app=db", "10.244.1.6");

    [Fact]
    public void A_policy_over_budget_isolates_allows_nothing_and_leaves_the_others()
    {
        _cluster.Policy(NetworkPolicy("shop/large", Ingress(Ports(1, 600)))).Policy(NetworkPolicy("blog/large", Ingress(Ports(1, 600))));
        Assert.True(_cluster.Allows(Client, "shop/db", "tcp/1"));

        _cluster.Policy(NetworkPolicy("shop/small", Ingress(Ports(2000, 500))));

        Assert.False(_cluster.Allows(Client, "shop/db", "tcp/1"));
        Assert.True(_cluster.Allows(Client, "shop/db", "tcp/2000"));
        Assert.True(_cluster.Allows(Client, "blog/db", "tcp/1"));
        Assert.DoesNotContain(_cluster.State.Rules.Values, rule => rule.Policy is { Namespace: "shop", Name: "large" });
        var connection = new ConnectionTuple(IpAddress.Parse(Client), IpAddress.Parse("10.244.1.5"), PortRange.Tcp, 1);
        var verdict = new PolicyEvaluator(_cluster.State).Evaluate(_cluster.State.Pods["shop/db"], PolicyDirection.Ingress, connection);
        Assert.Equal("namespace shop exceeds its budget for policies on this node, which closes NetworkPolicy shop/large", verdict.Reason);
        Assert.Equal(PolicyRemedy.OverBudget, PolicyRemedy.ForPeer(verdict, null));

        _cluster.Policies.Remove(new PolicyRef("NetworkPolicy", "shop", "small"));
        Assert.True(_cluster.Allows(Client, "shop/db", "tcp/1"));
    }

    [Fact]
    public void A_deny_rule_over_budget_denies_everything_in_its_direction()
    {
        _cluster.Policy(TrafficPolicy("shop/deny", $$"""{"podSelector": {}, "isolate": [], "egress": [{"action": "Deny", {{Ports(1, Budget)}} }]}"""))
            .Policy(TrafficPolicy("all", $$"""{"namespaceSelector": {}, "podSelector": {}, "egress": [{ {{Ports(1, 2 * Budget)}} }]}"""));

        Assert.False(_cluster.Allows("shop/db", Client, "tcp/1"));
        Assert.False(_cluster.Allows("shop/db", Client, "tcp/1500"));
        Assert.True(_cluster.Allows(Client, "shop/db", "tcp/1"));
        Assert.True(_cluster.Allows("blog/db", Client, "tcp/1500"));
    }

    [Fact]
    public void A_policy_in_audit_mode_displaces_none_that_is_enforced()
    {
        _cluster.Policy(NetworkPolicy("shop/enforced", Ingress(Ports(1, 600))))
            .Policy(NetworkPolicy("shop/audited", Ingress(Ports(2000, 500))) with { IsAudited = true });

        Assert.True(_cluster.Allows(Client, "shop/db", "tcp/1"));
        Assert.Equal("audited", Assert.Single(_cluster.State.Pods["shop/db"].OverBudgetPolicies!.Value).Name);
    }

    [Fact]
    public void The_members_of_selectors_count_for_each_rule_and_a_policy_returns_when_they_leave()
    {
        var rules = Enumerable.Range(1, 10).Select(port => $$"""{"from": [{"podSelector": {"matchLabels": {"app": "web"} } }], {{Ports(port, 1)}} }""");
        _cluster.Policy(NetworkPolicy("shop/p", $$"""{"podSelector": {"matchLabels": {"app": "db"} }, "ingress": [{{string.Join(',', rules)}}]}"""));
        SetClients(100, "app=web");

        Assert.False(_cluster.Allows("shop/web-1", "shop/db", "tcp/1"));
        Assert.Empty(_cluster.State.Sets);

        SetClients(100, "app=other");
        SetClients(50, "app=web");
        Assert.True(_cluster.Allows("shop/web-1", "shop/db", "tcp/1"));

        void SetClients(int count, string labels)
        {
            for (var i = 1; i <= count; i++)
                _cluster.Pod($"shop/web-{i}", labels, $"10.244.2.{i}");
        }
    }

    [Fact]
    public void A_policy_that_cannot_fit_has_no_selector_followed()
    {
        _cluster.Policy(NetworkPolicy("shop/p", Ingress($$"""  "from": [{"podSelector": {} }], {{Ports(1, Budget)}}  """)));

        Assert.Empty(_cluster.Policies.FollowedSelectors);
    }

    [Fact]
    public void Blocks_without_a_bit_are_charged_for_what_remains_of_them()
    {
        _cluster.Policy(NetworkPolicy("shop/p", Ingress(Blocks(SetExceptions.MaxNestedBlocks + 1))));
        Assert.True(_cluster.Allows("2001:db8::ffff", "shop/db", "tcp/1"));

        _cluster.Policy(NetworkPolicy("shop/p", Ingress(Blocks(SetExceptions.MaxNestedBlocks + 8))));
        Assert.False(_cluster.Allows("2001:db8::ffff", "shop/db", "tcp/1"));

        static string Blocks(int count) => $"\"from\": [{string.Join(',', Enumerable.Range(1, count).Select(Block))}]";

        static string Block(int host) => $$"""{"ipBlock": {"cidr": "::/0", "except": ["2001:db8::{{host}}/128"]} }""";
    }

    private static string Ingress(string rule) => $$"""{"podSelector": {}, "ingress": [{ {{rule}} }]}""";

    private static string Ports(int first, int count) => $"\"ports\": [{string.Join(',', Enumerable.Range(first, count).Select(port => $"{{\"port\": {port}}}"))}]";
}
