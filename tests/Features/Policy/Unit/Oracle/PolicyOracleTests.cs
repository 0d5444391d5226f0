using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Holds the oracle to what the API's documentation says, field by field, with verdicts that a reader can check.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyOracleTests
{
    private const string Web = "10.244.1.10";
    private const string Db = "10.244.2.10";
    private const string Api = "10.244.3.10";
    private const string Outside = "198.51.100.7";

    private static readonly JsonObject[] Cluster =
    [
        Parse("""{"kind":"Namespace","metadata":{"name":"shop","labels":{"team":"red"}}}"""),
        Parse("""{"kind":"Namespace","metadata":{"name":"bank","labels":{"team":"blue"}}}"""),
        Pod("shop", "web", Web, 80),
        Pod("shop", "db", Db, 5432),
        Pod("bank", "api", Api, 8080),
        // It has ended, and its address is another pod's now.
        Parse($$$"""{"kind":"Pod","metadata":{"namespace":"bank","name":"job","labels":{"app":"job"}},"spec":{"nodeName":"node-1"},"status":{"phase":"Succeeded","podIPs":[{"ip":"{{{Web}}}"}]}}"""),
        // Something keeps its object, which still says that it runs.
        Parse($$$"""{"kind":"Pod","metadata":{"namespace":"bank","name":"old","labels":{"app":"job"},"deletionTimestamp":"2026-05-03T09:14:20Z"},"spec":{"nodeName":"node-1"},"status":{"phase":"Running","podIPs":[{"ip":"{{{Web}}}"}]}}"""),
    ];

    [Theory]
    [InlineData("""{}""", Web, "TCP", 5432, false)]
    [InlineData("""{"podSelector":{"matchLabels":{"app":"web"}}}""", Web, "TCP", 5432, true)]
    [InlineData("""{"policyTypes":["Egress"]}""", Api, "TCP", 5432, true)]
    [InlineData("""{"policyTypes":["Egress"],"ingress":[{"ports":[{"port":1}]}]}""", Api, "TCP", 5432, true)]
    [InlineData("""{"ingress":[]}""", Web, "TCP", 5432, false)]
    [InlineData("""{"ingress":[{}]}""", Outside, "ICMP", 0, true)]
    [InlineData("""{"ingress":[{"from":[]}]}""", Outside, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"from":[{"podSelector":{}}]}]}""", Web, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"from":[{"podSelector":{}}]}]}""", Api, "TCP", 5432, false)]
    [InlineData("""{"ingress":[{"from":[{"podSelector":{}}]}]}""", Outside, "TCP", 5432, false)]
    [InlineData("""{"ingress":[{"from":[{"podSelector":{"matchLabels":{"app":"job"}}}]}]}""", Web, "TCP", 5432, false)]
    [InlineData("""{"ingress":[{"from":[{"namespaceSelector":{}}]}]}""", Api, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"from":[{"namespaceSelector":{"matchLabels":{"team":"blue"}}}]}]}""", Web, "TCP", 5432, false)]
    [InlineData("""{"ingress":[{"from":[{"namespaceSelector":{},"podSelector":{"matchLabels":{"app":"api"}}}]}]}""", Web, "TCP", 5432, false)]
    [InlineData("""{"ingress":[{"from":[{"namespaceSelector":{},"podSelector":{"matchLabels":{"app":"api"}}}]}]}""", Api, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"from":[{"ipBlock":{"cidr":"198.51.100.200/24"}}]}]}""", Outside, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"from":[{"ipBlock":{"cidr":"0.0.0.0/0","except":["198.51.100.0/28"]}}]}]}""", Outside, "TCP", 5432, false)]
    [InlineData("""{"ingress":[{"from":[{"ipBlock":{"cidr":"0.0.0.0/0","except":["198.51.100.0/28"]}}]}]}""", Api, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"ports":[{}]}]}""", Web, "TCP", 1, true)]
    [InlineData("""{"ingress":[{"ports":[{}]}]}""", Web, "UDP", 1, false)]
    [InlineData("""{"ingress":[{"ports":[{"port":5432}]}]}""", Web, "TCP", 5433, false)]
    [InlineData("""{"ingress":[{"ports":[{"port":5000,"endPort":5432}]}]}""", Web, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"ports":[{"port":"main"}]}]}""", Web, "TCP", 5432, true)]
    [InlineData("""{"ingress":[{"ports":[{"port":"main"}]}]}""", Web, "TCP", 80, false)]
    [InlineData("""{"ingress":[{"ports":[{"port":"main","protocol":"UDP"}]}]}""", Web, "UDP", 5432, false)]
    public void A_NetworkPolicy_on_the_server_decides(string spec, string source, string protocol, int port, bool allowed) =>
        Assert.Equal(allowed, Judge(source, Db, protocol, port, Policy("NetworkPolicy", "shop", "p", spec)).IsAllowed);

    [Theory]
    [InlineData("""{"egress":[]}""", Api, 8080, true)]
    [InlineData("""{"egress":[{"to":[{"podSelector":{}}]}]}""", Api, 8080, false)]
    [InlineData("""{"policyTypes":["Egress"]}""", Outside, 443, false)]
    [InlineData("""{"policyTypes":["Egress"],"egress":[{"to":[{"ipBlock":{"cidr":"198.51.100.7/32"}}]}]}""", Outside, 443, true)]
    [InlineData("""{"egress":[{"ports":[{"port":"main"}]}]}""", Api, 8080, true)]
    [InlineData("""{"egress":[{"ports":[{"port":"main"}]}]}""", Api, 80, false)]
    [InlineData("""{"egress":[{"ports":[{"port":"main"}]}]}""", Outside, 80, false)]
    public void A_NetworkPolicy_on_the_client_decides(string spec, string destination, int port, bool allowed) =>
        Assert.Equal(allowed, Judge(Web, destination, "TCP", port, Policy("NetworkPolicy", "shop", "p", spec)).IsAllowed);

    [Fact]
    public void One_of_several_NetworkPolicies_is_enough() => Assert.True(Judge(Api, Db, "TCP", 5432,
        Policy("NetworkPolicy", "shop", "nobody", "{}"), Policy("NetworkPolicy", "shop", "all", """{"ingress":[{}]}""")).IsAllowed);

    [Fact]
    public void A_node_reaches_its_isolated_pod_but_the_pod_does_not_reach_the_node()
    {
        var oracle = new PolicyOracle(new ApiObjects([.. Cluster, Policy("NetworkPolicy", "shop", "p", """{"policyTypes":["Ingress","Egress"]}""")]));
        var (pod, node) = (IPAddress.Parse(Db), IPAddress.Parse("172.30.0.2"));
        Assert.True(oracle.Judge(new Connection(node, pod, "TCP", 5432) { FromNode = "node-2" }).IsAllowed);
        Assert.False(oracle.Judge(new Connection(node, pod, "TCP", 5432) { FromNode = "node-3" }).IsAllowed);
        Assert.False(oracle.Judge(new Connection(pod, node, "TCP", 10250) { ToNode = "node-2" }).IsAllowed);
        Assert.False(oracle.Judge(new Connection(pod, node, "TCP", 10250) { ToNode = "node-3" }).IsAllowed);
    }

    [Theory]
    // The admin's word stands above NetworkPolicies, unless it passes the decision on.
    [InlineData("Admin", "Accept", "{}", true, "Admin")]
    [InlineData("Admin", "Deny", """{"ingress":[{}]}""", false, "Admin")]
    [InlineData("Admin", "Pass", "{}", false, "NetworkPolicy")]
    [InlineData("Admin", "Pass", """{"ingress":[{}]}""", true, "NetworkPolicy")]
    [InlineData("Admin", "Pass", null, true, "Default")]
    // A baseline is for what no NetworkPolicy isolates.
    [InlineData("Baseline", "Deny", null, false, "Baseline")]
    [InlineData("Baseline", "Accept", null, true, "Baseline")]
    [InlineData("Baseline", "Pass", null, true, "Default")]
    [InlineData("Baseline", "Deny", """{"ingress":[{}]}""", true, "NetworkPolicy")]
    [InlineData("Baseline", "Accept", "{}", false, "NetworkPolicy")]
    public void The_tiers_are_asked_in_order(string tier, string action, string? networkPolicy, bool allowed, string decidedBy)
    {
        var rule = $$$"""{"action":"{{{action}}}","from":[{"namespaces":{}}]}""";
        JsonObject[] policies = [ClusterPolicy(tier, 5, rule), .. networkPolicy is null ? [] : new[] { Policy("NetworkPolicy", "shop", "p", networkPolicy) }];
        var ingress = Judge(Web, Db, "TCP", 5432, policies).Ingress;
        Assert.Equal((allowed, decidedBy), (ingress.IsAllowed, ingress.Tier));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(9, false)]
    [InlineData(5, null)]
    public void The_smaller_priority_decides_and_equal_ones_leave_it_open(int priority, bool? allowed) => Assert.Equal(allowed, Judge(Web, Db, "TCP", 5432,
        ClusterPolicy("Admin", 5, """{"action":"Deny","from":[{"namespaces":{}}]}"""),
        ClusterPolicy("Admin", priority, """{"action":"Accept","from":[{"namespaces":{}}]}""")).IsAllowed);

    [Theory]
    [InlineData("""{"action":"Deny","from":[{"namespaces":{"matchLabels":{"team":"blue"}}}]},{"action":"Accept","from":[{"namespaces":{}}]}""", true)]
    [InlineData("""{"action":"Deny","from":[{"pods":{"namespaceSelector":{},"podSelector":{"matchLabels":{"app":"web"}}}}]},{"action":"Accept","from":[{"namespaces":{}}]}""", false)]
    [InlineData("""{"action":"Deny","from":[{"namespaces":{}}],"protocols":[{"tcp":{"destinationPort":{"number":5433}}},{"udp":{"destinationPort":{"number":5432}}}]}""", true)]
    [InlineData("""{"action":"Deny","from":[{"namespaces":{}}],"protocols":[{"tcp":{"destinationPort":{"range":{"start":5000,"end":5432}}}}]}""", false)]
    [InlineData("""{"action":"Deny","from":[{"namespaces":{}}],"protocols":[{"destinationNamedPort":"main"}]}""", false)]
    // A peer that this version of the API can't name: what would accept matches nothing, what would deny or pass denies everything.
    [InlineData("""{"action":"Accept","from":[{"namespaces":{}},{}]},{"action":"Deny","from":[{"namespaces":{}}]}""", false)]
    [InlineData("""{"action":"Pass","from":[{}]}""", false)]
    public void The_first_rule_that_matches_decides(string rules, bool allowed) =>
        Assert.Equal(allowed, Judge(Web, Db, "TCP", 5432, ClusterPolicy("Admin", 5, rules)).IsAllowed);

    [Theory]
    [InlineData("lan", false)]
    [InlineData("wan, shop/lan", false)]
    [InlineData("bank/lan", true)]
    [InlineData("", true)]
    public void On_a_further_network_only_MultiNetworkPolicies_for_it_count(string policyFor, bool allowed)
    {
        var policy = Policy("MultiNetworkPolicy", "shop", "p", """{"ingress":[{"from":[{"ipBlock":{"cidr":"10.9.0.9/32"}}]}]}""");
        policy["metadata"]!["annotations"] = new JsonObject { ["k8s.v1.cni.cncf.io/policy-for"] = policyFor };
        var cluster = new ApiObjects([.. Cluster, OnLan("a", "10.9.0.4"), OnLan("b", "10.9.0.5"), policy, Policy("NetworkPolicy", "shop", "other", "{}"),
            Parse("""{"kind":"NetworkAttachmentDefinition","metadata":{"namespace":"shop","name":"lan"},"spec":{"config":"{\"network\":\"blue\"}"}}""")]);
        var connection = new Connection(IPAddress.Parse("10.9.0.4"), IPAddress.Parse("10.9.0.5"), "TCP", 80) { Network = "blue" };
        Assert.Equal(allowed, new PolicyOracle(cluster).Judge(connection).IsAllowed);
    }

    private static Verdict Judge(string source, string destination, string protocol, int port, params JsonObject[] policies) =>
        new PolicyOracle(new ApiObjects([.. Cluster, .. policies]))
            .Judge(new Connection(IPAddress.Parse(source), IPAddress.Parse(destination), protocol, port));

    private static JsonObject Policy(string kind, string ns, string name, string spec) =>
        Parse($$$"""{"kind":"{{{kind}}}","metadata":{"namespace":"{{{ns}}}","name":"{{{name}}}"},"spec":{{{spec}}}}""");

    private static JsonObject ClusterPolicy(string tier, int priority, string rules) => Parse(
        $$$"""{"kind":"ClusterNetworkPolicy","metadata":{"name":"c{{{priority}}}-{{{rules.Length}}}"},"spec":{"tier":"{{{tier}}}","priority":{{{priority}}},"subject":{"namespaces":{"matchLabels":{"team":"red"}} },"ingress":[{{{rules}}}]}}""");

    private static JsonObject Pod(string ns, string name, string address, int port) => Parse($$$"""
        {"kind":"Pod","metadata":{"namespace":"{{{ns}}}","name":"{{{name}}}","labels":{"app":"{{{name}}}"}},
         "spec":{"nodeName":"node-{{{address.Split('.')[2]}}}","containers":[{"ports":[{"name":"main","containerPort":{{{port}}}}]}]},
         "status":{"phase":"Running","podIPs":[{"ip":"{{{address}}}"}]}}
        """);

    private static JsonObject OnLan(string name, string address) => Parse($$$"""
        {"kind":"Pod","metadata":{"namespace":"shop","name":"{{{name}}}","annotations":{"k8s.v1.cni.cncf.io/network-status":"[{\"name\":\"shop/lan\",\"ips\":[\"{{{address}}}\"]}]"}},
         "spec":{"nodeName":"node-1"},"status":{"phase":"Running"}}
        """);

    private static JsonObject Parse(string json) => JsonNode.Parse(json)!.AsObject();
}
