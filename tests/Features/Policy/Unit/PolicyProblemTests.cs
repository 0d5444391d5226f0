using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

/// <summary>A wrong field is named with its value, and takes nothing with it but what nobody can know without it.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyProblemTests
{
    [Theory]
    [InlineData("""7""", "spec", "7")]
    [InlineData("""{"hosts": []}""", "spec.hosts", "[]")]
    [InlineData("""{"podSelector": []}""", "spec.podSelector", "[]")]
    [InlineData("""{"podSelector": {"labels": {}}}""", "spec.podSelector.labels", "{}")]
    [InlineData("""{"podSelector": {"matchLabels": "a"}}""", "spec.podSelector.matchLabels", "\"a\"")]
    [InlineData("""{"podSelector": {"matchLabels": {"a": 1}}}""", "spec.podSelector.matchLabels[a]", "1")]
    [InlineData("""{"podSelector": {"matchLabels": {"a": "b c"}}}""", "spec.podSelector.matchLabels[a]", "\"b c\"")]
    [InlineData("""{"podSelector": {"matchLabels": {"a,b": "c"}}}""", "spec.podSelector.matchLabels[a,b]", "\"c\"")]
    [InlineData("""{"podSelector": {"matchExpressions": {}}}""", "spec.podSelector.matchExpressions", "{}")]
    [InlineData("""{"podSelector": {"matchExpressions": [{"operator": "Exists"}]}}""", "spec.podSelector.matchExpressions[0].key", "")]
    [InlineData("""{"podSelector": {"matchExpressions": [{"key": "-", "operator": "Exists"}]}}""", "spec.podSelector.matchExpressions[0].key", "\"-\"")]
    [InlineData("""{"podSelector": {"matchExpressions": [{"key": "a", "operator": "Gt"}]}}""", "spec.podSelector.matchExpressions[0].operator", "\"Gt\"")]
    [InlineData("""{"podSelector": {"matchExpressions": [{"key": "a", "operator": "In"}]}}""", "spec.podSelector.matchExpressions[0].values", "")]
    [InlineData("""{"podSelector": {"matchExpressions": [{"key": "a", "operator": "Exists", "values": ["b"]}]}}""",
        "spec.podSelector.matchExpressions[0].values", "[\"b\"]")]
    [InlineData("""{"podSelector": {"matchExpressions": [{"key": "a", "operator": "NotIn", "values": ["b", "?"]}]}}""",
        "spec.podSelector.matchExpressions[0].values[1]", "\"?\"")]
    public void Without_a_readable_selector_a_policy_selects_nobody(string spec, string field, string value)
    {
        var policy = Flawed(NetworkPolicy("shop/p", spec), field, value);
        // A field that is not known leaves the others as they are.
        Assert.Equal(field == "spec.hosts", policy.Subject is not null);
    }

    [Theory]
    [InlineData("""[7]""", "", "7")]
    [InlineData("""[{"from": 7}]""", ".from", "7")]
    [InlineData("""[{"ports": {}}]""", ".ports", "{}")]
    [InlineData("""[{"to": []}]""", ".to", "[]")]
    [InlineData("""[{"from": [{}]}]""", ".from[0]", "{}")]
    [InlineData("""[{"from": [{"podSelector": {"matchLabels": {"a": "?"}}}]}]""", ".from[0].podSelector.matchLabels[a]", "\"?\"")]
    [InlineData("""[{"from": [{"namespaceSelector": 7, "podSelector": {}}]}]""", ".from[0].namespaceSelector", "7")]
    [InlineData("""[{"from": [{"podSelector": {}, "serviceAccount": "x"}]}]""", ".from[0].serviceAccount", "\"x\"")]
    [InlineData("""[{"from": [{"ipBlock": {"cidr": "10.0.0.0/8"}, "podSelector": {}}]}]""", ".from[0]", """{"ipBlock": {"cidr": "10.0.0.0/8"}, "podSelector": {}}""")]
    [InlineData("""[{"from": [{"ipBlock": {}}]}]""", ".from[0].ipBlock.cidr", "")]
    [InlineData("""[{"from": [{"ipBlock": {"cidr": "10.0.0.0"}}]}]""", ".from[0].ipBlock.cidr", "\"10.0.0.0\"")]
    [InlineData("""[{"from": [{"ipBlock": {"cidr": "10.0.0.0/33"}}]}]""", ".from[0].ipBlock.cidr", "\"10.0.0.0/33\"")]
    [InlineData("""[{"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["11.0.0.0/16"]}}]}]""", ".from[0].ipBlock.except[0]", "\"11.0.0.0/16\"")]
    [InlineData("""[{"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["10.0.0.0/8"]}}]}]""", ".from[0].ipBlock.except[0]", "\"10.0.0.0/8\"")]
    [InlineData("""[{"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["fd00::/16"]}}]}]""", ".from[0].ipBlock.except[0]", "\"fd00::/16\"")]
    [InlineData("""[{"ports": [80]}]""", ".ports[0]", "80")]
    [InlineData("""[{"ports": [{"port": 0}]}]""", ".ports[0].port", "0")]
    [InlineData("""[{"ports": [{"port": 65536}]}]""", ".ports[0].port", "65536")]
    [InlineData("""[{"ports": [{"port": 99999999999999999999}]}]""", ".ports[0].port", "99999999999999999999")]
    [InlineData("""[{"ports": [{"port": "80"}]}]""", ".ports[0].port", "\"80\"")]
    [InlineData("""[{"ports": [{"port": "Http"}]}]""", ".ports[0].port", "\"Http\"")]
    [InlineData("""[{"ports": [{"port": true}]}]""", ".ports[0].port", "true")]
    [InlineData("""[{"ports": [{"port": 80, "endPort": 79}]}]""", ".ports[0].endPort", "79")]
    [InlineData("""[{"ports": [{"port": "http", "endPort": 90}]}]""", ".ports[0].endPort", "90")]
    [InlineData("""[{"ports": [{"endPort": 90}]}]""", ".ports[0].endPort", "90")]
    [InlineData("""[{"ports": [{"protocol": "tcp", "port": 80}]}]""", ".ports[0].protocol", "\"tcp\"")]
    [InlineData("""[{"ports": [{"protocol": 6, "port": 80}]}]""", ".ports[0].protocol", "6")]
    [InlineData("""[{"ports": [{"portRange": "1-2"}]}]""", ".ports[0].portRange", "\"1-2\"")]
    public void What_cannot_be_read_of_a_rule_allows_nothing_and_the_other_rules_hold(string rules, string field, string value)
    {
        var spec = $$"""{"ingress": {{rules[..^1]}}, {"ports": [{"port": 7}]}]}""";
        var cluster = new TestCluster().Pod("shop/web", "a=x", "10.0.0.1", "http=tcp/80").Pod("shop/db", "", "10.0.0.2");
        cluster.Policies.Set(Flawed(NetworkPolicy("shop/p", spec), "spec.ingress[0]" + field, value));
        Assert.True(cluster.Allows("shop/db", "shop/web", "tcp/7"));
        Assert.False(cluster.Allows("shop/db", "shop/web", "tcp/80"));
        Assert.Equal("ingress[1]", Assert.Single(cluster.State.Rules.Values).Part);
    }

    [Fact]
    public void Readable_peers_and_ports_of_a_rule_hold_beside_unreadable_ones()
    {
        var policy = NetworkPolicy("shop/p", """
            {"ingress": [{"from": [{"ipBlock": {"cidr": "x"}}, {"podSelector": {}}], "ports": [{"port": 0}, {"port": 80}, {"port": "http"}]}]}
            """);
        Assert.Equal(2, policy.Problems.Length);
        var rule = Assert.Single(policy.Rules);
        Assert.Equal("pods in namespace shop", Assert.Single(rule.Peers!.Selectors).ToString());
        Assert.Equal([new PortRange(PortRange.Tcp, 80)], rule.Ports!.Numbers.AsEnumerable());
        Assert.Equal([new PortName("http", PortRange.Tcp)], rule.Ports.Names.AsEnumerable());
    }

    [Theory]
    [InlineData("""{"policyTypes": ["Ingress", "egress"]}""", "spec.policyTypes[1]", "\"egress\"", true, false)]
    [InlineData("""{"policyTypes": [1, "Egress"]}""", "spec.policyTypes[0]", "1", false, true)]
    [InlineData("""{"policyTypes": "Egress"}""", "spec.policyTypes", "\"Egress\"", true, false)]
    [InlineData("""{"ingress": {"from": []}}""", "spec.ingress", """{"from": []}""", true, false)]
    public void A_policy_isolates_as_far_as_its_types_can_be_read(string spec, string field, string value, bool isIngress, bool isEgress)
    {
        var policy = Flawed(NetworkPolicy("shop/p", spec), field, value);
        Assert.Equal((isIngress, isEgress), (policy.IsolatesIngress, policy.IsolatesEgress));
        Assert.Empty(policy.Rules);
    }

    [Theory]
    [InlineData("tier", """ "admin" """)]
    [InlineData("tier", "null")]
    [InlineData("priority", "1001")]
    [InlineData("priority", "-1")]
    [InlineData("priority", """ "1" """)]
    [InlineData("subject", "{}")]
    [InlineData("subject", """{"namespaces": {}, "pods": {}}""")]
    [InlineData("subject", """{"nodes": {}}""", ".nodes")]
    [InlineData("subject", """{"namespaces": {"matchLabels": 7}}""", ".namespaces.matchLabels")]
    [InlineData("subject", """{"pods": {"podSelector": 7}}""", ".pods.podSelector")]
    public void A_cluster_policy_without_tier_priority_or_subject_has_no_effect(string name, string value, string within = "")
    {
        var fields = new SortedDictionary<string, string>(StringComparer.Ordinal)
        {
            ["tier"] = """ "Admin" """,
            ["priority"] = "1",
            ["subject"] = """{"namespaces": {}}""",
            ["egress"] = """[{"action": "Deny", "to": [{"namespaces": {}}]}]""",
            [name] = value,
        };
        var policy = ClusterPolicy("p", $"{{{string.Join(',', fields.Select(f => $"\"{f.Key}\":{f.Value}"))}}}");
        Assert.Equal($"spec.{name}{within}", Assert.Single(policy.Problems).Field);
        var cluster = new TestCluster().Pod("shop/web", "", "10.0.0.1");
        cluster.Policies.Set(policy);
        Assert.True(cluster.Settle().State.IsEmpty);
    }

    [Theory]
    [InlineData("""{"action": "Allow", "to": [{"namespaces": {}}]}""", ".action", "\"Allow\"")]
    [InlineData("""{"to": [{"namespaces": {}}]}""", ".action", "")]
    [InlineData("""{"action": "Deny"}""", ".to", "")]
    [InlineData("""{"action": "Deny", "to": []}""", ".to", "[]")]
    [InlineData("""{"action": "Deny", "to": [{"namespaces": {}, "nodes": {}}]}""", ".to[0]", """{"namespaces": {}, "nodes": {}}""")]
    [InlineData("""{"action": "Deny", "to": [{"networks": "10.0.0.0/8"}]}""", ".to[0].networks", "\"10.0.0.0/8\"")]
    [InlineData("""{"action": "Deny", "to": [{"networks": ["ten"]}]}""", ".to[0].networks[0]", "\"ten\"")]
    [InlineData("""{"action": "Deny", "to": [{"domainNames": ["*.example.org"]}]}""", ".to[0].domainNames", """["*.example.org"]""")]
    [InlineData("""{"action": "Deny", "to": [{"namespaces": {}}], "protocols": []}""", ".protocols", "[]")]
    [InlineData("""{"action": "Deny", "to": [{"namespaces": {}}], "protocols": 7}""", ".protocols", "7")]
    [InlineData("""{"action": "Deny", "to": [{"namespaces": {}}], "protocols": [{"tcp": {"destinationPort": {"number": 0}}}]}""",
        ".protocols[0].tcp.destinationPort.number", "0")]
    [InlineData("""{"action": "Deny", "to": [{"namespaces": {}}], "protocols": [{"udp": {"destinationPort": {"range": {"start": 9, "end": 8}}}}]}""",
        ".protocols[0].udp.destinationPort.range.end", "8")]
    [InlineData("""{"action": "Deny", "to": [{"namespaces": {}}], "protocols": [{"sctp": {"destinationPort": {"range": {"end": 8}}}}]}""",
        ".protocols[0].sctp.destinationPort.range.start", "")]
    [InlineData("""{"action": "Deny", "to": [{"namespaces": {}}], "protocols": [{"destinationNamedPort": "a_b"}]}""",
        ".protocols[0].destinationNamedPort", "\"a_b\"")]
    public void What_cannot_be_read_of_a_cluster_policys_rule_denies_nothing_and_the_other_rules_hold(string rule, string field, string value)
    {
        var spec = """{"tier": "Admin", "priority": 1, "subject": {"namespaces": {}}, "egress": [""" + rule
            + """, {"action": "Deny", "to": [{"networks": ["192.0.2.0/24"]}]}]}""";
        var cluster = new TestCluster().Pod("shop/web", "", "10.0.0.1");
        cluster.Policies.Set(Flawed(ClusterPolicy("p", spec), "spec.egress[0]" + field, value));
        cluster.Settle();
        Assert.Equal("egress[1]", Assert.Single(cluster.State.Rules.Values).Part);
    }

    [Fact]
    public void A_policy_beyond_the_limits_has_what_is_within_them()
    {
        var many = NetworkPolicy("shop/p", $$"""{"ingress": [{{string.Join(',', Enumerable.Repeat("{}", 2001))}}]}""");
        Assert.Equal(("spec.ingress", "a list of 2001", 2000), (many.Problems[0].Field, many.Problems[0].Value, many.Rules.Length));

        var except = string.Join(',', Enumerable.Range(0, 2001).Select(i => $"\"10.{i / 256}.{i % 256}.0/24\""));
        var block = NetworkPolicy("shop/p", $$"""{"ingress": [{"from": [{"ipBlock": {"cidr": "10.0.0.0/8", "except": [{{except}}]} }]}]}""");
        Assert.Equal("spec.ingress[0].from[0].ipBlock.except", Assert.Single(block.Problems).Field);
        Assert.Empty(Assert.Single(block.Rules).Peers!.Blocks);

        var wrong = NetworkPolicy("shop/p", $$"""{"ingress": [{{string.Join(',', Enumerable.Repeat("7", 200))}}]}""");
        Assert.Equal("wrong in 150 more places", wrong.Problems[^1].Value);
    }

    private static PolicyDefinition Flawed(PolicyDefinition policy, string field, string value)
    {
        var problem = Assert.Single(policy.Problems);
        Assert.Equal((field, value), (problem.Field, problem.Value));
        Assert.Contains(field, problem.ToString(), StringComparison.Ordinal);
        return policy;
    }
}
