using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

[Trait("Feature", "policies")]
public sealed class TrafficPolicyTests
{
    private const string Db = "shop/db", Web = "shop/web", Robot = "shop/robot", Other = "two/robot";
    private const string ControlPlane = "172.18.0.1", Worker = "172.18.0.2", Lan = "172.18.0.200";

    private readonly TestCluster _cluster = new TestCluster()
        .PodNetwork("10.244.0.0/16", "10.99.0.0/24", "fd00:244::/56")
        .Node("cp", "role=cp", ControlPlane).Node(ControlPlane, "10.244.1.0/24")
        .Node("worker", "", Worker).Node($"{Worker},192.168.9.2", "10.244.2.0/24")
        .ApiServer(ControlPlane)
        .Pod(Db, "app=db", "10.244.2.5", "sql=tcp/5432").Pod(Web, "app=web", "10.99.0.6")
        .Pod(Robot, "", "10.244.2.7").ServiceAccount(Robot, "robot")
        .Pod(Other, "", "10.244.1.8").ServiceAccount(Other, "robot");

    [Fact]
    public void The_api_server_is_followed_as_its_addresses_change()
    {
        _cluster.Policy(ForDb("""  "egress": [{"to": [{"apiServer": {}}]}]  """));
        Assert.Equal([ControlPlane], Reached(ControlPlane, Worker, Lan));

        _cluster.ApiServer(Lan);

        Assert.Equal([Lan], Reached(ControlPlane, Worker, Lan));
    }

    [Theory]
    [InlineData("""{"apiServer": {}}""")]
    [InlineData("""{"nodeSelector": {"matchLabels": {"role": "cp"}}}""")]
    public void A_node_is_allowed_in_without_the_clients_that_it_masquerades(string peer)
    {
        _cluster.Policy(ForDb($$"""  "ingress": [{"from": [{{peer}}]}]  """));

        Assert.Equal([ControlPlane, "10.244.1.2"], Admitted(ControlPlane, "10.244.1.1", "10.244.1.2", "10.244.2.2", Worker, Other));
    }

    [Fact]
    public void A_denied_node_is_not_reached_at_its_addresses_in_the_pod_network()
    {
        _cluster.Policy(ForDb("""  "isolate": [], "egress": [{"action": "Deny", "to": [{"apiServer": {}}]}]  """));

        Assert.Equal([Worker, Other], Reached(ControlPlane, "10.244.1.1", "10.244.1.2", Worker, Other));
    }

    [Fact]
    public void Outside_is_neither_a_pod_nor_a_pool_nor_a_node()
    {
        _cluster.Policy(ForDb("""  "egress": [{"to": [{"outside": {}}]}]  """));

        Assert.Equal([Lan, "2001:db8::1"], Reached(Web, Other, "10.244.1.1", "fd00:244::9", ControlPlane, "192.168.9.2", Lan, "2001:db8::1"));
    }

    [Theory]
    [InlineData("{}", "10.244.1.1", Lan, "198.51.100.1")]
    [InlineData("""{"cidr": "172.18.0.0/16"}""", Lan)]
    [InlineData("""{"cidr": "0.0.0.0/0", "except": ["172.18.0.128/25"]}""", "198.51.100.1")]
    [InlineData("""{"cidr": "10.244.1.0/24"}""")]
    public void Masqueraded_clients_are_from_outside_only_if_all_addresses_are(string outside, params string[] expected)
    {
        _cluster.Policy(ForDb($$"""  "ingress": [{"from": [{"outside": {{outside}} }]}]  """));

        Assert.Equal(expected, Admitted("10.244.1.1", "10.244.1.2", Other, ControlPlane, Lan, "198.51.100.1"));
    }

    [Fact]
    public void Outside_has_no_members_until_the_nodes_are_known()
    {
        _cluster.Policy(ForDb("""  "egress": [{"to": [{"outside": {}}]}]  """));

        Assert.Empty(_cluster.Policies.ChangeFrom(PolicyState.Empty, "").Sets);
    }

    [Fact]
    public void Outside_has_as_many_members_with_a_thousand_nodes()
    {
        _cluster.Policy(ForDb("""  "egress": [{"to": [{"outside": {}}]}]  """)).Settle();
        var before = _cluster.State.Sets["outside ::/0"];

        for (var node = 1; node <= 1000; node++)
            _cluster.Node($"node-{node}", "", $"2001:db8::{node}:1");

        Assert.Equal(["2001:db8::7:2"], Reached("2001:db8::7:1", "2001:db8::7:2"));
        Assert.Equal(before, _cluster.State.Sets["outside ::/0"]);
    }

    [Theory]
    [InlineData("shop/p", Robot)]
    [InlineData("p", Robot, Other)]
    public void A_peer_without_a_namespace_selector_has_the_scope_of_its_policy(string name, params string[] expected)
    {
        _cluster.Policy(TrafficPolicy(name, """{"podSelector": {}, "ingress": [{"from": [{"serviceAccounts": ["robot", "other"]}]}]}"""));

        Assert.Equal(expected, Admitted(Web, Robot, Other));
    }

    [Fact]
    public void Service_accounts_and_namespaces_select_the_subject()
    {
        _cluster.Policy(TrafficPolicy("p", """
            {"podSelector": {}, "serviceAccounts": ["robot"], "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "two"}},
             "isolate": ["Ingress"]}
            """));

        Assert.Equal([Robot, Web], Reached(Robot, Web, Other));
    }

    [Fact]
    public void Icmp_is_matched_by_family_and_type()
    {
        _cluster.Policy(ForDb("""  "ingress": [{"ports": [{"protocol": "ICMP", "type": 8}, {"protocol": "ICMPv6"}, {"port": "sql"}]}]  """));

        string[] ports = ["icmp/8", "icmp/13", "icmpv6/128", "icmpv6/139", "tcp/8", "tcp/5432"];
        Assert.Equal(["icmp/8", "icmpv6/128", "icmpv6/139", "tcp/5432"], ports.Where(port => _cluster.Allows(Web, Db, port)));
    }

    [Fact]
    public void A_deny_rule_precedes_the_allow_rules_of_other_policies_but_not_the_tier_admin()
    {
        _cluster.Policy(NetworkPolicy("shop/all", """{"podSelector": {}, "ingress": [{}]}"""))
            .Policy(ForDb("""  "isolate": [], "ingress": [{"action": "Deny", "from": [{"serviceAccounts": ["robot"], "namespaceSelector": {}}]}]  """));
        Assert.Equal([Web], Admitted(Web, Robot, Other));

        _cluster.Policy(ForAllPods("Admin", "Accept"));

        Assert.Equal([Web, Robot, Other], Admitted(Web, Robot, Other));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_policy_that_does_not_isolate_only_adds_to_what_is_allowed_unless_it_is_audited(bool isAudited)
    {
        var policy = ForDb("""  "isolate": [], "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}]  """);
        _cluster.Policy(policy with { IsAudited = isAudited });
        Assert.Equal([Web, Robot], Admitted(Web, Robot));

        _cluster.Policy(ForAllPods("Baseline", "Deny"));

        Assert.Equal(isAudited ? [] : [Web], Admitted(Web, Robot));
    }

    [Fact]
    public void An_audited_deny_rule_drops_nothing_and_is_evaluated()
    {
        _cluster.Policy(NetworkPolicy("shop/all", """{"podSelector": {}, "ingress": [{}]}"""))
            .Policy(ForDb("""  "ingress": [{"action": "Deny"}]  """) with { IsAudited = true });

        Assert.Equal([Web], Admitted(Web));
        var connection = new ConnectionTuple(IpAddress.Parse(Lan), IpAddress.Parse("10.244.2.5"), PortRange.Tcp, 80);
        var verdict = new PolicyEvaluator(_cluster.State).Evaluate(_cluster.Policies.GetAuditedPolicies().Pods[Db], PolicyDirection.Ingress, connection);
        Assert.Equal("denied by TrafficPolicy shop/p, ingress[0]", verdict.Reason);
    }

    [Theory]
    [InlineData("""  "from": []  """, "from")]
    [InlineData("""  "from": [{}]  """, "from[0]")]
    [InlineData("""  "from": [{"outside": {}, "podSelector": {}}]  """, "from[0]")]
    [InlineData("""  "from": [{"outside": {"except": ["10.0.0.0/8"]}}]  """, "from[0].outside.cidr")]
    [InlineData("""  "from": [{"apiServer": {"port": 1}}]  """, "from[0].apiServer")]
    [InlineData("""  "from": [{"serviceAccounts": []}]  """, "from[0].serviceAccounts")]
    [InlineData("""  "from": [{"serviceAccounts": ["a) or (b"]}]  """, "from[0].serviceAccounts[0]")]
    [InlineData("""  "from": [{"domain": "example.org"}]  """, "from[0].domain")]
    [InlineData("""  "ports": []  """, "ports")]
    [InlineData("""  "ports": [{"protocol": "ICMP", "type": 256}]  """, "ports[0].type")]
    [InlineData("""  "ports": [{"protocol": "ICMP", "port": 8}]  """, "ports[0].port")]
    [InlineData("""  "ports": [{"type": 8}]  """, "ports[0].type")]
    [InlineData("""  "methods": ["GET"]  """, "methods")]
    public void An_invalid_part_allows_nothing_and_denies_everything(string part, string field)
    {
        _cluster.Flawed(ForDb($$"""  "ingress": [{ {{part}} }]  """), $"spec.ingress[0].{field}");
        Assert.Empty(Admitted(Web, Lan));

        _cluster.Policies.Set(ForDb($$"""  "ingress": [{}, {"action": "Deny", {{part}} }]  """));

        Assert.Empty(Admitted(Web, Lan));
    }

    [Fact]
    public void A_namespace_selector_does_not_extend_a_namespaced_policy()
    {
        _cluster.Flawed(TrafficPolicy("two/p", """{"podSelector": {}, "namespaceSelector": {}, "isolate": ["Ingress"]}"""), "spec.namespaceSelector");

        Assert.Equal([Web], Reached(Web, Other));
    }

    [Theory]
    [InlineData("API server")]
    [InlineData("from API server")]
    [InlineData("from nodes role=cp")]
    [InlineData("pods pod/spec/serviceAccountName in (a.b,c) in namespace shop")]
    public void Another_agent_can_parse_the_selector(string text) => Assert.Equal(text, $"{PeerSelector.Parse(text)}");

    private static PolicyDefinition ForDb(string fields) => TrafficPolicy("shop/p", $$"""{"podSelector": {"matchLabels": {"app": "db"} }, {{fields}} }""");

    private static PolicyDefinition ForAllPods(string tier, string action) => ClusterPolicy("all", $$"""
        {"tier": "{{tier}}", "priority": 1, "subject": {"namespaces": {} }, "ingress": [{"action": "{{action}}", "from": [{"namespaces": {} }]}]}
        """);

    private string[] Reached(params string[] targets) => [.. targets.Where(target => _cluster.Allows(Db, target, "tcp/80"))];

    private string[] Admitted(params string[] sources) => [.. sources.Where(source => _cluster.Allows(source, Db, "tcp/80"))];
}
