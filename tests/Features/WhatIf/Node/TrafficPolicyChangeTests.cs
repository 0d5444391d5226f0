using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

[Trait("Feature", "what-if")]
public sealed class TrafficPolicyChangeTests
{
    private const string FromWeb = "{from: [{podSelector: {matchLabels: {app: web}}}]}";

    private readonly ChangeLab _lab = new();

    public TrafficPolicyChangeTests() => _lab.Install(Robot("robot") + Workload("db"));

    [Fact]
    public async Task A_forgotten_api_server_is_a_break_whose_remedy_is_the_peer_that_allows_it()
    {
        InstallApiServer();
        var clusterIp = IpAddress.Parse(_lab.Get("default/kubernetes").Spec!.ClusterIP);
        _lab.Record(new TrafficFlow(_lab.Pod("web"), _lab.Outside(9), PortRange.Tcp, 6443) { Service = new("default/kubernetes", clusterIp, 443) });

        var cut = Assert.Single((await _lab.PredictAsync(For("web", "egress: [{to: [{nodeSelector: {}}]}]"))).Findings);

        Assert.Matches(@"to a TrafficPolicy .*: \{to: \[\{apiServer: \{\}\}\], ports: \[\{protocol: TCP, port: 6443\}\]\}", cut.Remedy);
        Assert.Empty((await _lab.PredictAsync(For("web", "egress: [{to: [{apiServer: {}}], ports: [{protocol: TCP, port: 6443}]}]"))).Findings);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cluster_wide_deny_of_outside_spares_pods_and_nodes(bool isV6)
    {
        var lab = new ChangeLab(isV6).Install(Workload("web") + Workload("db"));
        lab.Patch(Fabric.Kubernetes.NodeObject.Resource, null, ChangeLab.NodeB,
            """{"status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.2"}]}}""", "status");
        var node = new TrafficEnd(lab.Address("192.0.2.2", "2001:db8::2"), TrafficEndKind.Node, new NodeName(ChangeLab.NodeB));
        lab.Connect("web", "db", 5432).Record(new(lab.Pod("web"), node, PortRange.Tcp, 9100)).Record(new(lab.Pod("web"), lab.Outside(1), PortRange.Tcp, 443));

        var result = await lab.PredictAsync(Custom("ClusterTrafficPolicy", "p", "podSelector: {}, isolate: [], egress: [{action: Deny, to: [{outside: {}}]}]"));

        var cut = Assert.Single(result.Findings);
        Assert.Equal(("tcp/443", "denied by ClusterTrafficPolicy p, egress[0]"), (cut.Port, cut.Reason));
        Assert.StartsWith("narrow the pods, peers or ports of ClusterTrafficPolicy p", cut.Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_service_account_in_a_template_is_a_break()
    {
        _lab.Install(For("db", "ingress: [{from: [{serviceAccounts: [robot]}]}]")).Connect("web", "db", 5432);
        Assert.Empty((await _lab.PredictAsync(Robot("robot", image: "app:2"))).Findings);

        var finding = Assert.Single((await _lab.PredictAsync(Workload("web"))).Findings);

        Assert.Equal(Effect.Break, finding.Effect);
        Assert.Contains(finding.Fields, field => field.Change?.Path == "spec.template.spec.serviceAccountName");
    }

    [Theory]
    [InlineData("{to: [{apiServer: {}}], ports: [{port: 6443}]}", "API server tcp/6443")]
    [InlineData("{to: [{nodeSelector: {}}], ports: [{port: 9100}]}", "nodes tcp/9100")]
    [InlineData("{to: [{outside: {cidr: 203.0.113.0/24}}], ports: [{protocol: ICMP, type: 8}]}", "outside 203.0.113.0/24 icmp/8")]
    public async Task A_new_rule_is_an_opening(string rule, string expected)
    {
        InstallApiServer();
        _lab.Patch(Fabric.Kubernetes.NodeObject.Resource, null, ChangeLab.NodeB,
            """{"status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.2"}]}}""", "status");
        _lab.Install(For("web", "isolate: [Egress]"));

        var finding = Assert.Single((await _lab.PredictAsync(For("web", $"egress: [{rule}]"))).Findings);

        Assert.Equal((Effect.Opened, $"shop/web → {expected}"), (finding.Effect, finding.Route()));
    }

    [Theory]
    [InlineData($"ingress: [{FromWeb}, {{ports: [{{port: 1}}]}}]", false)]
    [InlineData($"ingress: [{FromWeb}, {{action: Deny, ports: [{{port: 1}}]}}]", true)]
    [InlineData($"ingress: [{FromWeb}], egress: [{{ports: [{{port: 1}}]}}]", true)]
    [InlineData($"ingress: [{FromWeb}], isolate: [Ingress, Egress]", true)]
    [InlineData($"ingress: [{FromWeb}], serviceAccounts: [db]", true)]
    public async Task Missing_records_matter_unless_only_allow_rules_are_added(string spec, bool isRisky)
    {
        _lab.Install(For("db", $"ingress: [{FromWeb}]")).Connect("web", "db", 5432);
        _lab.Supply = node => node with { Fault = "its agent keeps no flow records" };

        Assert.Equal(isRisky, !(await _lab.PredictAsync(For("db", spec))).Missing.IsEmpty);
    }

    private static string For(string app, string spec) => Custom("TrafficPolicy", app, $"podSelector: {{matchLabels: {{app: {app}}}}}, {spec}");

    private static string Robot(string account, string image = "app:1") =>
        Workload("web", image: image).Replace("spec: {containers:", $"spec: {{serviceAccountName: {account}, containers:", StringComparison.Ordinal);

    private void InstallApiServer() => _lab.Install(Yaml.Service("kubernetes", "", "{port: 443}") + """
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: kubernetes, labels: {kubernetes.io/service-name: kubernetes}}
        addressType: IPv4
        endpoints: [{addresses: [198.51.100.9]}]
        ports: [{port: 6443}]
        """, "default");
}
