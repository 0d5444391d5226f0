using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

/// <summary>What networking.k8s.io/v1 says of NetworkPolicy, point by point.</summary>
[Trait("Feature", "policies")]
public sealed class NetworkPolicyTests
{
    private const string Web = "shop/web";
    private const string Db = "shop/db";
    private const string Cron = "jobs/cron";
    private const string World = "198.51.100.7";

    private readonly TestCluster _cluster = new TestCluster()
        .Namespace("shop", "team=a").Namespace("jobs", "team=b")
        .Pod(Web, "app=web,tier=front", "10.244.0.5,fd00::5", "http=tcp/8080")
        .Pod(Db, "app=db,tier=back", "10.244.0.6,fd00::6", "sql=tcp/5432,dns=udp/53")
        .Pod(Cron, "app=cron", "10.244.1.7", "sql=tcp/3306");

    [Fact]
    public void Without_a_policy_everything_is_allowed()
    {
        Assert.True(_cluster.Allows(Web, Db, "tcp/1"));
        Assert.True(_cluster.State.IsEmpty);
    }

    [Theory]
    [InlineData("""{"matchLabels": {"app": "db"}}""", true, false)]
    [InlineData("""{"matchLabels": {"app": "db", "tier": "front"}}""", false, false)]
    [InlineData("""{"matchExpressions": [{"key": "app", "operator": "In", "values": ["db", "x"]}]}""", true, false)]
    [InlineData("""{"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["db"]}]}""", false, true)]
    [InlineData("""{"matchExpressions": [{"key": "none", "operator": "NotIn", "values": ["db"]}]}""", true, true)]
    [InlineData("""{"matchExpressions": [{"key": "tier", "operator": "Exists"}]}""", true, true)]
    [InlineData("""{"matchExpressions": [{"key": "tier", "operator": "DoesNotExist"}]}""", false, false)]
    [InlineData("""{"matchLabels": {"tier": "back"}, "matchExpressions": [{"key": "app", "operator": "Exists"}]}""", true, false)]
    [InlineData("{}", true, true)]
    public void A_policy_isolates_the_pods_that_its_selector_matches(string selector, bool selectsDb, bool selectsWeb)
    {
        _cluster.Policy(NetworkPolicy("shop/p", $$$"""{"podSelector": {{{selector}}}}"""));
        Assert.Equal(!selectsDb, _cluster.Allows(Cron, Db, "tcp/5432"));
        Assert.Equal(!selectsWeb, _cluster.Allows(Cron, Web, "tcp/80"));
        Assert.True(_cluster.Allows(Web, Cron, "tcp/80"), "a policy selects no pods of other namespaces");
    }

    [Fact]
    public void A_missing_selector_selects_all_pods_of_the_namespace()
    {
        _cluster.Policy(NetworkPolicy("shop/p", "{}"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/1"));
        Assert.False(_cluster.Allows(Db, Web, "tcp/1"));
    }

    [Theory]
    [InlineData("""{}""", true, false)]
    [InlineData("""{"ingress": [{}]}""", true, false)]
    [InlineData("""{"egress": []}""", true, false)]
    [InlineData("""{"egress": [{"to": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]}]}""", true, true)]
    [InlineData("""{"policyTypes": []}""", true, false)]
    [InlineData("""{"policyTypes": ["Ingress"], "egress": [{"to": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]}]}""", true, false)]
    [InlineData("""{"policyTypes": ["Egress"]}""", false, true)]
    [InlineData("""{"policyTypes": ["Egress"], "ingress": [{"from": [{"podSelector": {}}]}]}""", false, true)]
    [InlineData("""{"policyTypes": ["Ingress", "Egress"]}""", true, true)]
    public void Policy_types_are_given_or_follow_from_the_rules(string spec, bool isIngress, bool isEgress)
    {
        _cluster.Policy(NetworkPolicy("shop/p", spec)).Settle();
        var pod = _cluster.State.Pods[Db];
        Assert.Equal((isIngress, isEgress), (pod.IsIngressIsolated, pod.IsEgressIsolated));
        Assert.All(_cluster.State.Rules.Values, rule => Assert.True(rule.Direction == PolicyDirection.Ingress ? isIngress : isEgress));
    }

    [Fact]
    public void An_egress_rule_judges_the_pods_own_connections_only()
    {
        _cluster.Policy(NetworkPolicy("shop/p",
            """{"podSelector": {"matchLabels": {"app": "web"}}, "policyTypes": ["Egress"], "egress": [{"to": [{"podSelector": {"matchLabels": {"app": "db"}}}]}]}"""));
        Assert.True(_cluster.Allows(Web, Db, "tcp/5432"));
        Assert.False(_cluster.Allows(Web, Cron, "tcp/80"));
        Assert.False(_cluster.Allows(Web, World, "tcp/80"));
        Assert.True(_cluster.Allows(Cron, Web, "tcp/80"));
    }

    [Theory]
    [InlineData("""[{"podSelector": {"matchLabels": {"app": "web"}}}]""", "web")]
    [InlineData("""[{"podSelector": {}}]""", "web db")]
    [InlineData("""[{"namespaceSelector": {"matchLabels": {"team": "b"}}}]""", "cron")]
    [InlineData("""[{"namespaceSelector": {}}]""", "web db cron")]
    [InlineData("""[{"namespaceSelector": {"matchLabels": {"team": "a"}}, "podSelector": {"matchLabels": {"tier": "front"}}}]""", "web")]
    [InlineData("""[{"namespaceSelector": {"matchLabels": {"team": "b"}}}, {"podSelector": {"matchLabels": {"app": "web"}}}]""", "web cron")]
    [InlineData("""[{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "jobs"}}}]""", "cron")]
    [InlineData("""[{"namespaceSelector": {"matchExpressions": [{"key": "team", "operator": "NotIn", "values": ["b"]}]}}]""", "web db")]
    [InlineData("""[{"ipBlock": {"cidr": "198.51.100.0/24"}}]""", "world")]
    [InlineData("""[{"ipBlock": {"cidr": "0.0.0.0/0"}}]""", "web db cron world")]
    [InlineData("[]", "web db cron world")]
    [InlineData("null", "web db cron world")]
    public void Peers_add_up_and_the_selectors_of_one_peer_limit_each_other(string from, string allowed)
    {
        _cluster.Pod("shop/target", "app=target", "10.244.0.9").Policy(NetworkPolicy("shop/p",
            $$$"""{"podSelector": {"matchLabels": {"app": "target"}}, "ingress": [{"from": {{{from}}}}]}"""));
        var sources = new[] { ("web", Web), ("db", Db), ("cron", Cron), ("world", World) };
        Assert.Equal(allowed, string.Join(' ', sources.Where(s => _cluster.Allows(s.Item2, "shop/target", "tcp/80")).Select(s => s.Item1)));
    }

    [Fact]
    public void No_rule_allows_nothing_and_an_empty_rule_everything()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": []}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{}]}"""));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.True(_cluster.Allows(World, Db, "sctp/80"));
    }

    [Theory]
    [InlineData("""{"cidr": "192.0.2.1/32"}""", "a")]
    [InlineData("""{"cidr": "192.0.2.0/24"}""", "a b")]
    [InlineData("""{"cidr": "192.0.2.0/24", "except": ["192.0.2.1/32"]}""", "b")]
    [InlineData("""{"cidr": "203.0.113.1/32"}""", "a")]
    [InlineData("""{"cidr": "0.0.0.0/0", "except": ["10.244.0.0/16"]}""", "a b")]
    [InlineData("""{"cidr": "0.0.0.0/0", "except": ["192.0.2.1/32"]}""", "b pod")]
    [InlineData("""{"cidr": "0.0.0.0/0", "except": ["203.0.113.1/32", "10.244.2.2/32"]}""", "pod")]
    [InlineData("""{"cidr": "10.244.0.0/16"}""", "a b pod")]
    [InlineData("""{"cidr": "fd00:2::/64"}""", "a6")]
    public void A_node_is_named_by_its_own_addresses_and_its_pods_are_not(string block, string allowed)
    {
        _cluster.Node("192.0.2.1,203.0.113.1,fd00:2::1", "10.244.1.0/24,fd00:10:244:1::/64").Node("192.0.2.2", "10.244.2.0/24,fd00:10:244:2::/64");
        _cluster.Policy(NetworkPolicy("shop/p", $$$"""{"ingress": [{"from": [{"ipBlock": {{{block}}}}]}]}"""));
        var sources = new[] { ("a", "10.244.1.2"), ("a6", "fd00:10:244:1::2"), ("b", "10.244.2.2"), ("b6", "fd00:10:244:2::2"), ("pod", "10.244.1.9") };
        Assert.Equal(allowed, string.Join(' ', sources.Where(s => _cluster.Allows(s.Item2, Db, "tcp/80")).Select(s => s.Item1)));
    }

    [Fact]
    public void An_excepted_node_is_not_reached_by_the_addresses_that_it_has_among_pods_either()
    {
        _cluster.Node("192.0.2.1", "10.244.1.0/24");
        _cluster.Policy(NetworkPolicy("shop/p", """{"policyTypes": ["Egress"], "egress": [{"to": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["192.0.2.0/24"]}}]}]}"""));
        Assert.Equal([false, false, false, true], new[] { "192.0.2.1", "10.244.1.1", "10.244.1.2", "10.244.1.3" }.Select(to => _cluster.Allows(Db, to, "tcp/10250")));
    }

    [Fact]
    public void A_node_that_joins_or_moves_is_judged_at_once()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"from": [{"ipBlock": {"cidr": "192.0.2.0/24"}}]}]}"""));
        Assert.False(_cluster.Allows("10.244.1.2", Db, "tcp/80"));
        _cluster.Node("192.0.2.1", "10.244.1.0/24");
        Assert.True(_cluster.Allows("10.244.1.2", Db, "tcp/80"));
        _cluster.Policies.SetNodes([]);
        Assert.False(_cluster.Allows("10.244.1.2", Db, "tcp/80"));
    }

    [Theory]
    [InlineData("""{"cidr": "198.51.100.0/24", "except": ["198.51.100.0/29"]}""", "198.51.100.8 198.51.100.255")]
    [InlineData("""{"cidr": "198.51.100.0/24"}""", "198.51.100.7 198.51.100.8 198.51.100.255")]
    [InlineData("""{"cidr": "198.51.100.77/24", "except": ["198.51.100.7/32"]}""", "198.51.100.8 198.51.100.255")]
    [InlineData("""{"cidr": "2001:db8::/32", "except": ["2001:db8:1::/48"]}""", "2001:db8::1")]
    public void A_block_is_without_its_exceptions(string block, string allowed)
    {
        _cluster.Policy(NetworkPolicy("shop/p", $$$"""{"ingress": [{"from": [{"ipBlock": {{{block}}}}]}]}"""));
        string[] sources = ["198.51.100.7", "198.51.100.8", "198.51.100.255", "203.0.113.1", "2001:db8::1", "2001:db8:1::1"];
        Assert.Equal(allowed, string.Join(' ', sources.Where(source => _cluster.Allows(source, Db, "tcp/80"))));
    }

    [Theory]
    [InlineData("""[]""", "tcp/1 tcp/80 tcp/81 tcp/8080 udp/80 sctp/80")]
    [InlineData("""[{"port": 80}]""", "tcp/80")]
    [InlineData("""[{}]""", "tcp/1 tcp/80 tcp/81 tcp/8080")]
    [InlineData("""[{"protocol": "UDP"}]""", "udp/80")]
    [InlineData("""[{"protocol": "SCTP", "port": 80}]""", "sctp/80")]
    [InlineData("""[{"port": 80, "endPort": 90}, {"protocol": "UDP", "port": 80}]""", "tcp/80 tcp/81 udp/80")]
    [InlineData("""[{"port": "http"}]""", "tcp/8080")]
    [InlineData("""[{"protocol": "UDP", "port": "http"}]""", "")]
    [InlineData("""[{"port": "sql"}]""", "")]
    [InlineData("""[{"port": "http"}, {"port": 81}]""", "tcp/81 tcp/8080")]
    public void Ports_are_numbers_ranges_names_or_all_of_a_protocol(string ports, string allowed)
    {
        _cluster.Policy(NetworkPolicy("shop/p", $$$"""{"podSelector": {"matchLabels": {"app": "web"}}, "ingress": [{"ports": {{{ports}}}}]}"""));
        string[] all = ["tcp/1", "tcp/80", "tcp/81", "tcp/8080", "udp/80", "sctp/80"];
        Assert.Equal(allowed, string.Join(' ', all.Where(port => _cluster.Allows(Cron, Web, port))));
    }

    [Fact]
    public void A_named_port_of_an_egress_rule_is_each_destinations_own()
    {
        _cluster.Policy(NetworkPolicy("shop/p",
            """{"podSelector": {"matchLabels": {"app": "web"}}, "policyTypes": ["Egress"], "egress": [{"ports": [{"port": "sql"}]}]}"""));
        Assert.True(_cluster.Allows(Web, Db, "tcp/5432"));
        Assert.False(_cluster.Allows(Web, Db, "tcp/3306"));
        Assert.True(_cluster.Allows(Web, Cron, "tcp/3306"));
        Assert.False(_cluster.Allows(Web, Cron, "tcp/5432"));
        Assert.False(_cluster.Allows(Web, World, "tcp/5432"), "no pod, so no port has a name there");
    }

    [Fact]
    public void A_named_port_at_a_block_is_that_of_the_pods_in_it()
    {
        _cluster.Policy(NetworkPolicy("shop/p",
            """{"policyTypes": ["Egress"], "egress": [{"to": [{"ipBlock": {"cidr": "10.244.1.0/24"}}], "ports": [{"port": "sql"}]}]}"""));
        Assert.True(_cluster.Allows(Web, Cron, "tcp/3306"));
        Assert.False(_cluster.Allows(Web, Db, "tcp/5432"));
        Assert.False(_cluster.Allows(Web, "10.244.1.200", "tcp/3306"));
    }

    [Fact]
    public void A_rule_with_numbers_and_names_is_two_with_one_part()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"ports": [{"port": 80}, {"port": "sql"}, {"port": "http"}]}]}""")).Settle();
        Assert.Equal(["ingress[0]", "ingress[0]"], _cluster.State.Rules.Values.Select(r => r.Part));
        var named = Assert.Single(_cluster.State.Rules.Values, r => r.HasNamedPorts);
        Assert.Contains(new AppliedRule(named.Id, new PortRange(PortRange.Tcp, 5432)), _cluster.State.Pods[Db].Rules);
        Assert.Contains(new AppliedRule(named.Id, new PortRange(PortRange.Tcp, 8080)), _cluster.State.Pods[Web].Rules);
    }

    [Fact]
    public void The_rules_of_several_policies_add_up()
    {
        _cluster.Policy(NetworkPolicy("shop/deny", "{}"))
            .Policy(NetworkPolicy("shop/allow", """{"ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}]}"""));
        Assert.True(_cluster.Allows(Web, Db, "tcp/80"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        _cluster.Policies.Remove(new PolicyRef("NetworkPolicy", "shop", "allow"));
        Assert.False(_cluster.Allows(Web, Db, "tcp/80"));
        _cluster.Policies.Remove(new PolicyRef("NetworkPolicy", "shop", "deny"));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.True(_cluster.State.IsEmpty);
    }

    [Fact]
    public void Changed_labels_of_pods_and_namespaces_count_at_once()
    {
        _cluster.Policy(NetworkPolicy("shop/p", """{"ingress": [{"from": [{"namespaceSelector": {"matchLabels": {"team": "c"}}}]}]}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.True(_cluster.Namespace("jobs", "team=c").Allows(Cron, Db, "tcp/80"));
        _cluster.Policy(NetworkPolicy("shop/p", """{"podSelector": {"matchLabels": {"app": "db"}}}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.True(_cluster.Pod(Db, "app=old", "10.244.0.6").Allows(Cron, Db, "tcp/80"));
    }

    [Fact]
    public void Pods_of_the_hosts_network_are_never_selected_and_in_no_set()
    {
        _cluster.Pod(PodOf("shop/agent", "app=web", "192.0.2.1") with { IsHostNetwork = true })
            .Policy(NetworkPolicy("shop/p", """{"ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}]}"""));
        Assert.True(_cluster.Allows(Cron, "shop/agent", "tcp/80"));
        Assert.False(_cluster.Allows("192.0.2.1", Db, "tcp/80"));
        Assert.True(_cluster.Allows(Web, Db, "tcp/80"));
    }

    [Fact]
    public void A_namespace_has_its_name_as_a_label_before_its_object_is_read()
    {
        _cluster.Pod("new/pod", "app=x", "10.244.0.20").Policy(NetworkPolicy("shop/p",
            """{"ingress": [{"from": [{"namespaceSelector": {"matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "In", "values": ["new", "b"]}]}}]}]}"""));
        Assert.True(_cluster.Allows("new/pod", Db, "tcp/80"));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
    }
}
