using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.CommandLine.Sources;

namespace Fabric.Cilium.Tests;

/// <summary>What the measured verdicts don't cover: the form of the output, and the constructs that Fabric lacks.</summary>
[Trait("Feature", "cilium")]
public sealed class PolicyConversionTests
{
    private const string Dns = "toEndpoints: [{matchLabels: {k8s:io.kubernetes.pod.namespace: kube-system}}]";

    [Theory]
    [InlineData("ingress: [{fromEndpoints: [{matchLabels: {k8s:app: web, io.kubernetes.pod.namespace: shop}}], toPorts: [{ports: [{port: '80', protocol: TCP}]}]}]",
        "NetworkPolicy", "policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{protocol: TCP, port: 80}]}]")]
    [InlineData("egress: [{toEntities: [kube-apiserver, host, remote-node]}]", "TrafficPolicy", "egress: [{to: [{apiServer: {}}, {nodeSelector: {}}]}]")]
    [InlineData("egress: [{toEntities: [host]}, {toEntities: [remote-node]}]", "TrafficPolicy", "egress: [{to: [{nodeSelector: {}}]}]")]
    [InlineData("ingress: [{fromEntities: [host, world]}]", "TrafficPolicy", "ingress: [{from: [{outside: {}}]}]")]
    [InlineData("egress: [{toEntities: [all]}], enableDefaultDeny: {egress: false}", "TrafficPolicy", "isolate: [], egress: [{}]")]
    [InlineData("egress: [{toFQDNs: [{matchName: A.example.org.}, {matchPattern: '*.example.org'}, {matchPattern: '**.s3-*.example.org'}]}]",
        "TrafficPolicy", "egress: [{to: [{domain: a.example.org}, {domain: '?*.example.org'}, {domain: '*.s3-*.example.org'}]}]")]
    [InlineData("egress: [{toFQDNs: [{matchPattern: '*.${DOMAIN}'}]}, {toCIDR: ['${NAS}/32', 192.0.2.9/24, 192.0.2.1]}]", "TrafficPolicy",
        "egress: [{to: [{domain: '?*.${DOMAIN}'}]}, {to: [{outside: {cidr: '${NAS}/32'}}, {outside: {cidr: 192.0.2.0/24}}, {outside: {cidr: 192.0.2.1/32}}]}]")]
    [InlineData("egress: [{icmps: [{fields: [{type: EchoRequest, family: IPv6}]}]}]", "TrafficPolicy", "egress: [{ports: [{protocol: ICMPv6, type: 128}]}]")]
    [InlineData("egress: [{toPorts: [{ports: [{port: '53', protocol: UDP}], rules: {dns: [{matchPattern: '*'}]}}]}]",
        "NetworkPolicy", "policyTypes: [Egress], egress: [{ports: [{protocol: UDP, port: 53}]}]")]
    [InlineData("egress: [{toPorts: [{ports: [{port: '8000', endPort: 8010, protocol: TCP}]}]}]",
        "NetworkPolicy", "policyTypes: [Egress], egress: [{ports: [{protocol: TCP, port: 8000, endPort: 8010}]}]")]
    public void The_output_is_what_a_person_would_write(string rules, string kind, string expected)
    {
        var conversion = Convert(rules);

        var converted = Assert.Single(conversion.Output.Objects);
        Assert.Equal((kind, Json($"{{podSelector: {{}}, {expected}}}")), (converted.Kind, converted.Json["spec"]!.ToJsonString()));
        Assert.Empty(conversion.Losses);
    }

    [Theory]
    [InlineData($"{Dns}, toPorts: [{{ports: [{{port: '53'}}], rules: {{dns: [{{matchName: a.example.org}}]}}}}]", "toPorts[0].rules.dns")]
    [InlineData("toPorts: [{ports: [{port: '80', protocol: TCP}], rules: {http: [{method: GET}]}}]", "toPorts[0].rules.http")]
    [InlineData("toPorts: [{ports: [{port: '443', protocol: TCP}], serverNames: [a.example.org]}]", "toPorts[0].serverNames")]
    [InlineData("toPorts: [{ports: [{protocol: VRRP}]}]", "toPorts[0]")]
    [InlineData($"{Dns}, authentication: {{mode: required}}", "authentication")]
    [InlineData($"{Dns}, toPort: [{{ports: [{{port: '53'}}]}}]", "toPort")]
    [InlineData("toEntities: [host]", "toEntities[0]")]
    [InlineData("toEntities: [remote-node]", "toEntities[0]")]
    [InlineData("toEntities: [ingress]", "toEntities[0]")]
    [InlineData("toFQDNs: [{matchPattern: '*'}]", "toFQDNs[0]")]
    [InlineData("toGroups: [{aws: {}}]", "toGroups[0]")]
    [InlineData("toCIDRSet: [{cidrGroupRef: missing}]", "toCIDRSet[0]")]
    [InlineData("toEndpoints: [{matchExpressions: [{key: 'reserved:world', operator: DoesNotExist}]}]", "toEndpoints[0]")]
    [InlineData("toEndpoints: [{matchExpressions: [{key: io.cilium.k8s.policy.serviceaccount, operator: NotIn, values: [a]}]}]", "toEndpoints[0]")]
    public void An_allow_rule_that_Fabric_cannot_restrict_as_much_is_left_out_and_the_pod_stays_isolated(string rule, string field)
    {
        var conversion = Convert($"egress: [{{{rule}}}]");

        Assert.Equal(Json("{podSelector: {}, policyTypes: [Egress]}"), Assert.Single(conversion.Output.Objects).Json["spec"]!.ToJsonString());
        Assert.Equal([$"LeftOut spec.egress[0].{field}"], conversion.Losses);
    }

    [Theory]
    [InlineData("toGroups: [{aws: {}}]", "{action: Deny}")]
    [InlineData("toEntities: [host]", "{action: Deny, to: [{nodeSelector: {}}]}")]
    [InlineData("toCIDRSet: [{cidrGroupRef: missing}]", "{action: Deny, to: [{outside: {cidr: 0.0.0.0/0}}, {outside: {cidr: '::/0'}}]}")]
    [InlineData("toEntities: [world], toPorts: [{ports: [{protocol: GRE}]}]", "{action: Deny, to: [{outside: {}}]}")]
    public void A_deny_rule_that_Fabric_cannot_express_denies_more(string rule, string expected)
    {
        var conversion = Convert($"egressDeny: [{{{rule}}}]");

        Assert.Equal(Json(expected), Assert.Single(conversion.Output.Objects).Json["spec"]!["egress"]![0]!.ToJsonString());
        Assert.StartsWith("Narrowed spec.egressDeny[0]", Assert.Single(conversion.Losses), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("egress: [{toEntities: [world], toCIDR: [192.0.2.0/24]}]")]
    [InlineData("egress: [{toEntities: [internet]}]")]
    [InlineData("egress: [{toCIDRSet: [{cidr: 192.0.2.0/24, except: [10.0.0.0/8]}]}]")]
    [InlineData("egress: [{toEndpoints: [{matchLabels: [app]}]}]")]
    [InlineData("egress: [{toEndpoints: [{matchExpressions: [{key: a, operator: In}]}]}]")]
    [InlineData("egress: [{toNodes: [{}]}]")]
    [InlineData("egress: {toEntities: [world]}")]
    [InlineData("ingress: [{toPorts: [{ports: [{port: '80'}]}], icmps: [{fields: [{type: 8}]}]}]")]
    [InlineData("ingress: [{toPorts: [{ports: [{port: '70000'}]}]}]")]
    public void A_policy_that_Cilium_does_not_enforce_is_named_and_stays_unenforced(string rules)
    {
        var conversion = Convert(rules);

        Assert.Empty(conversion.Output.Objects);
        Assert.StartsWith("LeftOut spec", Assert.Single(conversion.Losses), StringComparison.Ordinal);
    }

    [Fact]
    public void A_NetworkPolicy_of_the_same_name_is_not_overwritten() => Assert.Equal("TrafficPolicy", Assert.Single(new ConvertedPolicies(
        $"{Policy("ingress: [{}]")}\n---\n{{kind: NetworkPolicy, metadata: {{name: p, namespace: shop}}, spec: {{}}}}").Output.Objects).Kind);

    [Fact]
    public void Ciliums_audit_mode_and_default_isolation_carry_over()
    {
        var conversion = new ConvertedPolicies(Policy("ingress: [{}]"), "policy-audit-mode=true enable-policy=always");

        Assert.Equal([("p", true, false), ("default-deny", true, true)], conversion.InEffect.Select(p => (p.Ref.Name, p.IsAudited, p.IsolatesEgress)));
    }

    [Theory]
    [InlineData("{cidr: 0.0.0.0/0}", true)]
    [InlineData("{cidr: 0.0.0.0/0, except: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]}", false)]
    [InlineData("{cidr: 198.51.100.0/24}", false)]
    public void Without_the_clusters_addresses_an_ipBlock_with_private_ones_is_named(string block, bool isNamed)
    {
        var conversion = new ConvertedPolicies($"{{kind: NetworkPolicy, metadata: {{name: p}}, spec: {{egress: [{{to: [{{ipBlock: {block}}}]}}]}}}}");

        Assert.Equal(isNamed ? ["ChangedMeaning spec.egress[0].to[0]"] : [], conversion.Losses);
    }

    [Fact]
    public void The_own_node_and_the_others_make_all_nodes_only_at_the_same_ports()
    {
        var conversion = Convert("egress: [{toEntities: [host]}, {toEntities: [remote-node], toPorts: [{ports: [{port: '9100', protocol: TCP}]}]}]");

        Assert.Contains("LeftOut spec.egress[0].toEntities[0]", conversion.Losses);
    }

    [Fact]
    public void No_damaged_policy_makes_the_conversion_fail()
    {
        var random = new Random(108);
        var policy = Json(Policy("""
            ingressDeny: [{fromRequires: [{matchLabels: {a: b}}], fromCIDRSet: [{cidr: 10.0.0.0/8, except: [10.1.0.0/16]}], icmps: [{fields: [{type: 8}]}]}],
              egress: [{toServices: [{k8sService: {serviceName: a}}], toPorts: [{ports: [{port: '1'}], rules: {dns: [{}]}}]}, {toFQDNs: [{matchName: a.b}]}]
            """));
        var plain = Json("{kind: NetworkPolicy, metadata: {name: n}, spec: {podSelector: {matchLabels: {io.cilium.k8s.policy.serviceaccount: a}}, "
            + "policyTypes: [Ingress], ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}, {podSelector: {}}], ports: [{port: 1}]}]}}");
        string[] values = ["null", "7", "\"x\"", "[]", "{}", "[7]", "[{}]", "true"];
        for (var round = 0; round < 2000; round++)
        {
            var json = JsonNode.Parse(round % 2 == 0 ? policy : plain)!;
            var nodes = Descendants(json["spec"]!).ToArray();
            nodes[random.Next(nodes.Length)].ReplaceWith(JsonElement.Parse(values[random.Next(values.Length)]));

            Assert.Null(Record.Exception(() => new ConvertedPolicies(json.ToJsonString())));
        }

        static IEnumerable<JsonNode> Descendants(JsonNode node) =>
            (node as JsonArray ?? (node as JsonObject)?.Select(field => field.Value) ?? []).OfType<JsonNode>().SelectMany(Descendants).Append(node);
    }

    private static string Policy(string rules) =>
        $"{{kind: CiliumNetworkPolicy, metadata: {{name: p, namespace: shop}}, spec: {{endpointSelector: {{}}, {rules}}}}}";

    private static ConvertedPolicies Convert(string rules) => new(Policy(rules), isCluster: false);

    private static string Json(string yaml) => JsonObject.Create(YamlObjects.Read(yaml).Single().Object)!.ToJsonString();
}
