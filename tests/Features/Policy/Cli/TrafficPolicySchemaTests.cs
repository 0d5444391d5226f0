using Fabric.Lab;

namespace Fabric.Cli.Tests;

/// <summary>The definitions of the chart, on a real API server.</summary>
[Trait("Feature", "policies")]
[Trait("Tier", "release")]
public sealed class TrafficPolicySchemaTests
{
    private const string Everything = """
        serviceAccounts: [db], isolate: [],
        ingress: [{action: Deny, from: [{podSelector: {}, namespaceSelector: {}, serviceAccounts: [a]}, {ipBlock: {cidr: 10.1.2.3/8}}, {nodeSelector: {}}]}],
        egress: [{to: [{apiServer: {}}, {outside: {}}, {outside: {cidr: "::/0", except: ["fd00::/8"]}}, {domain: "*.example.org"}],
                  ports: [{port: 80, endPort: 90}, {port: http}, {protocol: UDP}, {protocol: ICMP, type: 8}, {protocol: ICMPv6}]}]
        """;

    private static readonly (string Spec, string Error)[] s_mistakes =
    [
        ("policyTypes: [Ingress]", ".spec.policyTypes: field not declared"),
        ("ingress: [{from: []}]", "at least 1"),
        ("ingress: [{from: [{}]}]", "exactly one"),
        ("ingress: [{from: [{outside: {}, podSelector: {}}]}]", "exactly one"),
        ("ingress: [{from: [{outside: {except: [10.0.0.0/8]}}]}]", "needs a cidr"),
        ("ingress: [{from: [{ipBlock: {cidr: 10.0.0.1}}]}]", "cidr"),
        ("egress: [{action: Deny, to: [{domain: example.org}]}]", "only an Allow rule"),
        ("egress: [{ports: [{protocol: ICMP, port: 8}]}]", "take a type"),
        ("egress: [{ports: [{type: 8}]}]", "take a type"),
        ("egress: [{ports: [{port: 0}]}]", "from 1 to 65535"),
        ("egress: [{ports: [{port: http, endPort: 9}]}]", "numeric port"),
    ];

    [SkippableFact]
    public void Every_field_is_accepted_and_mistakes_are_refused()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        using var server = LabKubernetes.Start();
        foreach (var plural in new[] { "trafficpolicies", "clustertrafficpolicies" })
            server.Kubectl("apply", "-f", Path.Combine(LabCheckout.Root, "k8s", "base", "crds", $"{plural}.yaml"));
        server.Kubectl("wait", "--for=condition=Established", "crd", "--all");

        Apply("TrafficPolicy", Everything);
        Apply("ClusterTrafficPolicy", $"namespaceSelector: {{}}, {Everything}");

        var guide = File.ReadAllText(Path.Combine(LabCheckout.Root, "docs", "guides", "network-policies.md"));
        foreach (var example in guide.Split("```").Where(block => block.StartsWith("yaml", StringComparison.Ordinal)))
            server.Apply($"---{example["yaml".Length..]}");

        Assert.Matches("""PODS +ACCEPTED +AGE\np +\{"app":"db"\}""", server.Kubectl("get", "fpolicy", "p"));
        Assert.All(s_mistakes, mistake =>
            Assert.Contains(mistake.Error, Assert.Throws<LabException>(() => Apply("TrafficPolicy", mistake.Spec)).Message, StringComparison.Ordinal));

        void Apply(string kind, string spec) => server.Apply(
            $"---\n{{apiVersion: fabric.cni.dev/v1alpha1, kind: {kind}, metadata: {{name: p}}, spec: {{podSelector: {{matchLabels: {{app: db}}}}, {spec}}}}}");
    }
}
