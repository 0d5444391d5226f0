using System.Text.Json;
using Fabric.Kubernetes;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

/// <summary>What policy.networking.k8s.io/v1beta1 says of ClusterNetworkPolicy, point by point.</summary>
[Trait("Feature", "policies")]
public sealed class ClusterNetworkPolicyTests
{
    private const string Web = "shop/web";
    private const string Db = "shop/db";
    private const string Cron = "jobs/cron";
    private const string World = "198.51.100.7";
    private const string FromAll = """ "from": [{"namespaces": {}}] """;
    private const string TeamA = """{"namespaces": {"matchLabels": {"team": "a"}}}""";
    private const string ZoneA = """{"nodes": {"matchLabels": {"zone": "a"}}}""";

    private readonly TestCluster _cluster = new TestCluster()
        .Namespace("shop", "team=a").Namespace("jobs", "team=b")
        .Node("node-a", "zone=a", "192.0.2.1").Node("node-b", "zone=b", "192.0.2.2")
        .Pod(Web, "app=web", "10.244.0.5", "http=tcp/8080,metrics=udp/9000")
        .Pod(Db, "app=db", "10.244.0.6", "sql=tcp/5432")
        .Pod(Cron, "app=cron", "10.244.1.7", "sql=tcp/3306");

    [Fact]
    public void The_admin_tier_decides_before_network_policies()
    {
        _cluster.Policy(NetworkPolicy("shop/allow", """{"ingress": [{}]}""")).Policy(Ingress("deny", "Admin", 5, $$"""{"action": "Deny", {{FromAll}}}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        _cluster.Policies.Remove(new PolicyRef("ClusterNetworkPolicy", null, "deny"));
        _cluster.Policy(NetworkPolicy("shop/allow", "{}")).Policy(Ingress("accept", "Admin", 5, $$"""{"action": "Accept", {{FromAll}}}"""));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.False(_cluster.Allows(World, Db, "tcp/80"));
    }

    [Fact]
    public void An_annotation_asks_to_log_what_the_rules_deny()
    {
        _cluster.Policy(Annotated("true")).Settle();
        Assert.Equal([(PolicyAction.Deny, true), (PolicyAction.Accept, false)], _cluster.State.Rules.Values.Select(r => (r.Action, r.LogsDrops)));
        _cluster.Policy(Annotated("false")).Settle();
        Assert.False(_cluster.State.LogsDrops);
        _cluster.Flawed(Annotated("on"), "metadata.annotations[fabric.cni.dev/log-drops]");

        static PolicyDefinition Annotated(string value) => PolicyReader.Read(new ClusterNetworkPolicyObject(
            new ObjectMeta("p", Annotations: Labels($"{PolicyReader.LogDrops}={value}")), JsonDocument.Parse($$$"""
                {"tier": "Admin", "priority": 5, "subject": {"namespaces": {}}, "ingress": [{"action": "Deny", {{{FromAll}}}}, {"action": "Accept", {{{FromAll}}}}]}
                """).RootElement));
    }

    [Fact]
    public void Pass_leaves_the_decision_to_network_policies()
    {
        _cluster.Policy(Ingress("p", "Admin", 5, $$"""{"action": "Pass", {{FromAll}}}, {"action": "Deny", {{FromAll}}}"""));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.False(_cluster.Policy(NetworkPolicy("shop/deny", "{}")).Allows(Cron, Db, "tcp/80"));
    }

    [Fact]
    public void The_baseline_tier_is_for_pods_that_no_network_policy_isolates()
    {
        _cluster.Policy(Ingress("p", "Baseline", 5, $$"""{"action": "Deny", {{FromAll}}}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        _cluster.Policy(NetworkPolicy("shop/allow", """{"podSelector": {"matchLabels": {"app": "db"}}, "ingress": [{}]}"""));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        Assert.False(_cluster.Allows(Cron, Web, "tcp/80"));
    }

    [Fact]
    public void The_smallest_priority_decides_then_the_name_then_the_place()
    {
        _cluster.Policy(Ingress("b", "Admin", 7, $$"""{"action": "Deny", {{FromAll}}}, {"action": "Accept", {{FromAll}}}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        _cluster.Policy(Ingress("c", "Admin", 7, $$"""{"action": "Accept", {{FromAll}}}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
        _cluster.Policy(Ingress("a", "Admin", 7, $$"""{"action": "Accept", {{FromAll}}}"""));
        Assert.True(_cluster.Allows(Cron, Db, "tcp/80"));
        _cluster.Policy(Ingress("z", "Admin", 6, $$"""{"action": "Deny", {{FromAll}}}"""));
        Assert.False(_cluster.Allows(Cron, Db, "tcp/80"));
    }

    [Fact]
    public void A_new_policy_moves_only_rules_of_its_own_priority()
    {
        const string rules = $$"""{"action": "Deny", {{FromAll}}}, {"action": "Accept", {{FromAll}}}""";
        _cluster.Policy(Ingress("first", "Admin", 0, rules)).Policy(Ingress("m", "Admin", 7, rules)).Policy(Ingress("last", "Baseline", 1000, rules)).Settle();
        Assert.Equal([0, 1, 420, 421, 60000, 60001], _cluster.State.Rules.Values.Select(r => r.Order).Order());
        var ids = _cluster.State.Rules.Values.ToDictionary(r => r.ToString(), r => r.Id);

        _cluster.Policy(Ingress("a", "Admin", 7, rules)).Settle();

        Assert.Equal(["a", "a", "m", "m"], _cluster.Change.Rules.OrderBy(r => r.Order).Select(r => r.Policy.Name));
        Assert.Equal([420, 421, 422, 423], _cluster.Change.Rules.Select(r => r.Order).Order());
        Assert.All(_cluster.State.Rules.Values.Where(r => r.Policy.Name != "a"), r => Assert.Equal(ids[r.ToString()], r.Id));
    }

    [Fact]
    public void Policies_of_one_priority_stay_within_its_room_and_keep_their_own_order()
    {
        var rules = string.Join(',', Enumerable.Repeat($$"""{"action": "Deny", {{FromAll}}}""", 25));
        foreach (var name in new[] { "a", "b", "c" })
            _cluster.Policy(Ingress(name, "Admin", 1000, rules));
        _cluster.Settle();
        Assert.All(_cluster.State.Rules.Values, r => Assert.InRange(r.Order, 60000, 60059));
        foreach (var policy in _cluster.State.Rules.Values.GroupBy(r => r.Policy.Name))
            Assert.Equal(Enumerable.Range(0, 25).Select(i => $"ingress[{i}]"), policy.OrderBy(r => r.Order).Select(r => r.Part));
    }

    [Theory]
    [InlineData("""{"namespaces": {"matchLabels": {"team": "a"}}}""", "web db")]
    [InlineData("""{"namespaces": {}}""", "web db cron")]
    [InlineData("""{"pods": {"namespaceSelector": {"matchLabels": {"team": "a"}}, "podSelector": {"matchLabels": {"app": "db"}}}}""", "db")]
    [InlineData("""{"pods": {"namespaceSelector": {}, "podSelector": {"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["db"]}]}}}""", "web cron")]
    public void The_subject_is_namespaces_or_pods(string subject, string denied)
    {
        _cluster.Policy(ClusterPolicy("p",
            $$$"""{"tier": "Admin", "priority": 1, "subject": {{{subject}}}, "egress": [{"action": "Deny", "to": [{"networks": ["0.0.0.0/0"]}]}]}"""));
        Assert.Equal(denied, Names(pod => !_cluster.Allows(pod, World, "tcp/80")));
    }

    [Theory]
    [InlineData("""{"namespaces": {"matchLabels": {"team": "b"}}}""", "jobs/cron")]
    [InlineData("""{"pods": {"namespaceSelector": {}, "podSelector": {"matchLabels": {"app": "db"}}}}""", "shop/db")]
    [InlineData("""{"nodes": {"matchLabels": {"zone": "b"}}}""", "192.0.2.2")]
    [InlineData("""{"nodes": {}}""", "192.0.2.1 192.0.2.2")]
    [InlineData("""{"networks": ["198.51.100.0/24", "10.244.1.0/24"]}""", "jobs/cron 198.51.100.7")]
    [InlineData("""{"networks": ["2001:db8::/32"]}""", "")]
    public void Egress_peers_are_namespaces_pods_nodes_or_networks(string peer, string denied)
    {
        _cluster.Policy(Egress($$$"""{"action": "Deny", "to": [{{{peer}}}]}"""));
        string[] all = [Db, Cron, "192.0.2.1", "192.0.2.2", World];
        Assert.Equal(denied, string.Join(' ', all.Where(to => !_cluster.Allows(Web, to, "tcp/80"))));
    }

    [Theory]
    [InlineData("""{"nodes": {"matchLabels": {"zone": "a"}}}""")]
    [InlineData("""{"networks": ["192.0.2.1/32"]}""")]
    public void A_denied_node_is_reached_by_none_of_its_addresses(string peer)
    {
        _cluster.Node("192.0.2.1", "10.244.2.0/24").Node("192.0.2.2", "10.244.3.0/24").Policy(Egress($$$"""{"action": "Deny", "to": [{{{peer}}}]}"""));
        string[] all = ["192.0.2.1", "10.244.2.1", "10.244.2.2", "10.244.2.3", "10.244.3.1", "10.244.3.2"];
        Assert.Equal(["192.0.2.1", "10.244.2.1", "10.244.2.2"], all.Where(to => !_cluster.Allows(Web, to, "tcp/10250")));
    }

    [Theory]
    [InlineData("""{"tcp": {"destinationPort": {"number": 8080}}}""", "tcp/8080")]
    [InlineData("""{"udp": {"destinationPort": {"range": {"start": 9000, "end": 9001}}}}""", "udp/9000 udp/9001")]
    [InlineData("""{"sctp": {"destinationPort": {"number": 8080}}}, {"tcp": {"destinationPort": {"number": 81}}}""", "tcp/81 sctp/8080")]
    [InlineData("""{"destinationNamedPort": "http"}""", "tcp/8080")]
    [InlineData("""{"destinationNamedPort": "metrics"}""", "udp/9000")]
    [InlineData("""{"destinationNamedPort": "sql"}""", "")]
    public void Protocols_are_numbers_ranges_or_names_of_ports(string protocols, string denied)
    {
        _cluster.Policy(Ingress("p", "Admin", 1, $$$"""{"action": "Deny", {{{FromAll}}}, "protocols": [{{{protocols}}}]}"""));
        string[] all = ["tcp/81", "tcp/8080", "udp/9000", "udp/9001", "sctp/8080"];
        Assert.Equal(denied, string.Join(' ', all.Where(port => !_cluster.Allows(Cron, Web, port))));
    }

    [Fact]
    public void A_named_port_of_an_egress_rule_is_each_destinations_own()
    {
        _cluster.Policy(Egress("""{"action": "Deny", "to": [{"namespaces": {}}], "protocols": [{"destinationNamedPort": "sql"}]}"""));
        Assert.False(_cluster.Allows(Web, Db, "tcp/5432"));
        Assert.True(_cluster.Allows(Web, Db, "tcp/3306"));
        Assert.False(_cluster.Allows(Web, Cron, "tcp/3306"));
    }

    [Fact]
    public void A_named_port_beside_nodes_or_networks_is_a_problem_and_matches_only_pods()
    {
        _cluster.Flawed(Egress($$"""{"action": "Deny", "to": [{{ZoneA}}, {"networks": ["10.0.0.0/8"]}], "protocols": [{"destinationNamedPort": "sql"}]}"""),
            "spec.egress[0].protocols");
        Assert.False(_cluster.Allows(Web, Db, "tcp/5432"));
        Assert.True(_cluster.Allows(Web, "10.9.9.9", "tcp/5432"));
        Assert.True(_cluster.Allows(Web, "192.0.2.1", "tcp/5432"));
    }

    [Fact]
    public void An_invalid_domain_name_is_a_problem_and_the_rest_of_the_policy_holds()
    {
        _cluster.Flawed(Egress("""
            {"action": "Accept", "to": [{"domainNames": ["example..org"]}, {"networks": ["198.51.100.7/32"]}]},
            {"action": "Deny", "to": [{"networks": ["0.0.0.0/0"]}]}
            """), "spec.egress[0].to[0].domainNames[0]");
        Assert.True(_cluster.Allows(Web, World, "tcp/443"));
        Assert.False(_cluster.Allows(Web, "198.51.100.8", "tcp/443"));
    }

    [Theory]
    [InlineData("Accept")]
    [InlineData("Deny")]
    [InlineData("Pass")]
    public void An_unreadable_peer_matches_nothing_and_the_other_peers_of_the_rule_stay(string action)
    {
        var policy = Egress($$"""{"action": "{{action}}", "to": [{"networks": ["198.51.100.0/33"]}, {{ZoneA}}]}""");
        Assert.Equal(["spec.egress[0].to[0].networks[0]"], policy.Problems.Select(p => p.Field));
        _cluster.Policies.Set(policy);
        _cluster.Settle();
        Assert.Equal("nodes zone=a", Assert.Single(Assert.Single(_cluster.State.Rules.Values).Peers!.Value));
    }

    [Theory]
    [InlineData(""" "to": [{"namespaces": {}}, {}] """, ".to[1]")]
    [InlineData(""" "to": [{"namespaces": {}}, {"new": {}}] """, ".to[1]")]
    [InlineData(""" "to": [{"namespaces": {}, "new": {}}] """, ".to[0]")]
    [InlineData(""" "to": [{"namespaces": {}}], "new": {} """, "")]
    [InlineData(""" "to": [{"namespaces": {}}], "protocols": [{"icmp": {}}] """, ".protocols[0]")]
    [InlineData(""" "to": [{"namespaces": {}}], "protocols": [{"tcp": {}}] """, ".protocols[0].tcp")]
    [InlineData(""" "to": [{"namespaces": {}}], "protocols": [{"tcp": {"destinationPort": {}}}] """, ".protocols[0].tcp.destinationPort")]
    public void A_part_of_a_newer_API_makes_Accept_match_nothing_and_the_others_deny_everything(string parts, string field)
    {
        foreach (var action in new[] { "Accept", "Deny", "Pass" })
        {
            var policy = Egress($$"""{"action": "{{action}}", {{parts}} }, {"action": "Deny", "to": [{"networks": ["198.51.100.7/32"]}]}""");
            Assert.Equal($"spec.egress[0]{field}", Assert.Single(policy.Problems).Field);
            _cluster.Policies.Set(policy);
            Assert.False(_cluster.Allows(Web, "198.51.100.7", "tcp/80"), "an Accept of something unknown accepts nothing");
            Assert.Equal(action == "Accept", _cluster.Allows(Web, "198.51.100.8", "udp/1"));
        }
    }

    private static PolicyDefinition Ingress(string name, string tier, int priority, string rules) => ClusterPolicy(name,
        $$"""{"tier": "{{tier}}", "priority": {{priority}}, "subject": {{TeamA}}, "ingress": [{{rules}}]}""");

    private static PolicyDefinition Egress(string rules) => ClusterPolicy("p",
        $$"""{"tier": "Admin", "priority": 1, "subject": {{TeamA}}, "egress": [{{rules}}]}""");

    private static string Names(Func<string, bool> which) =>
        string.Join(' ', new[] { Web, Db, Cron }.Where(which).Select(pod => pod.Split('/')[1]));
}
