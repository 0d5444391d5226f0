using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.WhatIf;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Changes at the cluster's edge: who gets in, and which source address a server sees.</summary>
[Trait("Feature", "what-if")]
public sealed class EdgeChangeTests
{
    private const string Visit = "external clients → Service shop/web tcp/80", Port = "{port: 80, targetPort: 8080, nodePort: 30080}";

    private static readonly string s_web = Workload("web", ports: "{containerPort: 8080}");

    public static TheoryData<bool> Families => [false, true];

    [Theory]
    [InlineData("type: ClusterIP", Cause.NoService)]
    [InlineData("type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]", Cause.SourceRange)]
    public async Task An_external_client_depends_on_the_Services_type_and_ranges(string spec, Cause cause)
    {
        foreach (var isV6 in Families)
        {
            var lab = new ChangeLab(isV6).Install(s_web + WebService("type: LoadBalancer"));
            lab.Record(Entering(lab, lab.Address("203.0.113.1", "2001:db8:113::1"), 80), entry: NodeB);

            var finding = Assert.Single((await lab.PredictAsync(WebService(spec))).Findings);

            Assert.Equal(($"break {Visit}", cause), (Text(finding), finding.Cause));
            Assert.NotEmpty(finding.Fields);
        }
    }

    [Theory]
    [InlineData("", "loadBalancerIP: 203.0.113.9", "spec.loadBalancerIP")]
    [InlineData("fabric.cni.dev/addresses: 203.0.113.9", "", "metadata.annotations.fabric.cni.dev/addresses")]
    [InlineData("metallb.io/loadBalancerIPs: 203.0.113.9", "", "metadata.annotations.metallb.io/loadBalancerIPs")]
    [InlineData("lbipam.cilium.io/ips: 203.0.113.9", "", "metadata.annotations.lbipam.cilium.io/ips")]
    [InlineData("io.cilium/lb-ipam-ips: 203.0.113.9", "", "metadata.annotations.io.cilium/lb-ipam-ips")]
    [InlineData("kube-vip.io/loadbalancerIPs: 203.0.113.9", "", "metadata.annotations.kube-vip.io/loadbalancerIPs")]
    [InlineData("metallb.io/loadBalancerIPs: 203.0.113.1", "", null)]
    public async Task Requesting_another_LoadBalancer_IP_breaks_the_clients_of_the_old_one(string annotation, string spec, string? field)
    {
        var lab = new ChangeLab().Install(s_web + WebService("type: LoadBalancer"));
        lab.Record(Entering(lab, IpAddress.Parse("203.0.113.1"), 80));

        var result = await lab.PredictAsync(WebService($"type: LoadBalancer, {spec}")
            .Replace("{name: web}", $"{{name: web, annotations: {{{annotation}}}}}", StringComparison.Ordinal));

        Assert.Equal(field is null ? [] : [$"break {Visit} {field}"], result.Findings.Select(found => $"{Text(found)} {found.Fields.Single().Change!.Path}"));
        Assert.Empty(result.NotEvaluated);
    }

    [Theory]
    [InlineData("sessionAffinity: None, publishNotReadyAddresses: false", null)]
    [InlineData("publishNotReadyAddresses: true", "spec.publishNotReadyAddresses")]
    [InlineData("trafficDistribution: PreferClose", null)]
    public async Task A_Services_field_that_is_not_evaluated_is_named(string spec, string? field)
    {
        var result = await new ChangeLab().Install(s_web + WebService("")).PredictAsync(WebService(spec));

        Assert.Equal(field, result.NotEvaluated.SingleOrDefault()?.Field);
    }

    [Theory]
    [InlineData("'*.example.org'", "api.example.org", false)]
    [InlineData("'*.example.org'", "'*.api.example.org'", false)]
    [InlineData("api.example.org", "'*.example.org'", true)]
    public async Task A_domain_name_opens_nothing_that_a_wildcard_has_allowed(string before, string after, bool opens)
    {
        var result = await new ChangeLab().Install(s_web + Allow(before)).PredictAsync(Allow(after));

        Assert.Equal(opens, result.Findings.Any(finding => finding.Effect == Effect.Opened));

        static string Allow(string name) => Yaml.Policy("web", "app: web", "policyTypes: [Egress]", $"annotations: {{fabric.cni.dev/egress-domains: {name}}}");
    }

    [Theory]
    [InlineData("198.51.100.0/24", false)]
    [InlineData("10.244.0.0/16", true)]
    public async Task Policies_see_an_external_client_itself_whichever_node_it_enters_at(string allowed, bool isDenied)
    {
        var policy = Yaml.Policy("web", "app: web", $"ingress: [{{from: [{{ipBlock: {{cidr: {allowed}}}}}]}}]");
        // An earlier release has recorded the second one.
        foreach (var masquerade in new IpAddress?[] { null, IpAddress.Parse("10.244.2.1") })
        {
            var lab = new ChangeLab().Install(s_web + WebService("type: NodePort"));
            lab.Record(Entering(lab, IpAddress.Parse("192.0.2.2"), 30080) with { TranslatedSource = masquerade }, entry: NodeB);

            Assert.Equal(isDenied ? ["break external clients → Service shop/web tcp/30080"] : [], (await lab.PredictAsync(policy)).Findings.Select(Text));
        }
    }

    [Theory]
    [InlineData("{port: 80, targetPort: 8080}", false)]
    [InlineData("{port: 80, targetPort: 8080, nodePort: 30081}", true)]
    public async Task A_node_port_stays_unless_the_manifest_names_another(string port, bool breaks)
    {
        var lab = new ChangeLab().Install(s_web + WebService("type: NodePort"));
        lab.Record(Entering(lab, IpAddress.Parse("192.0.2.1"), 30080));

        var result = await lab.PredictAsync(Yaml.Service("web", "app: web", port, "type: NodePort"));

        Assert.Equal(breaks ? [Cause.WrongPort, null] : [], result.Findings.Select(finding => finding.Cause));
    }

    [Fact]
    public async Task A_host_port_that_is_removed_breaks_its_clients()
    {
        var lab = new ChangeLab().Install(Workload("web", ports: "{containerPort: 8080, hostPort: 80}"));
        lab.Record(Entering(lab, null, 80) with { Service = new TrafficService(null, IpAddress.Parse("192.0.2.1"), 80) });

        var finding = Assert.Single((await lab.PredictAsync(s_web)).Findings);

        Assert.Equal((Effect.Break, "spec.template.spec.containers[0].ports[0].hostPort"), (finding.Effect, Assert.Single(finding.Fields).Change!.Path));
    }

    [Fact]
    public async Task Without_the_requested_address_the_loss_of_one_way_in_is_undecided()
    {
        var lab = new ChangeLab().Install(s_web + WebService("type: LoadBalancer"));

        var result = await lab.Record(Entering(lab, null, 80), isOpen: false).PredictAsync(WebService("type: NodePort"));

        Assert.Equal([$"undecided {Visit}"], result.Findings.Select(Text));
    }

    [Theory]
    [InlineData("", "type: NodePort", "", "external clients")]
    [InlineData("", "type: LoadBalancer", "policyTypes: [Ingress]", null)]
    [InlineData("type: LoadBalancer, loadBalancerSourceRanges: [10.1.0.0/16]", "type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]", "",
        "external clients in 10.0.0.0/8")]
    [InlineData("type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]", "type: LoadBalancer, loadBalancerSourceRanges: [10.1.0.0/16]", "", null)]
    public async Task A_new_way_into_the_cluster_is_reported_unless_a_policy_closes_it(string before, string after, string policy, string? clients)
    {
        var lab = new ChangeLab().Install(s_web + WebService(before) + (policy.Length == 0 ? "" : Yaml.Policy("web", "app: web", policy)));

        var result = await lab.PredictAsync(WebService(after));

        Assert.Equal(clients is null ? [] : [$"opened {clients} → Service shop/web tcp/80"], result.Findings.Select(Text));
        Assert.All(result.Findings, finding => Assert.NotEmpty(finding.Fields));
    }

    [Theory]
    [InlineData("{from: [{podSelector: {matchLabels: {app: cart}}}], ports: [{port: 8080}, {port: 9000, endPort: 9009}]}",
        "shop/cart → shop/web tcp/9000-9009")]
    [InlineData("{from: [{podSelector: {}}], ports: [{port: 8080}]}", "shop/admin → shop/web tcp/8080", "shop/web → shop/web tcp/8080")]
    [InlineData("{from: [{ipBlock: {cidr: '2001:db8:5::/48'}}], ports: [{port: 53, protocol: UDP}]}", "2001:db8:5::/48 → shop/web udp/53")]
    [InlineData("{}", "any address → shop/web all ports", "any pod → shop/web all ports")]
    public async Task A_wider_rule_reports_whom_it_newly_admits(string rule, params string[] opened)
    {
        // The job's own policy keeps it from the web server.
        var lab = new ChangeLab().Install(s_web + Workload("cart") + Workload("admin") + Workload("job")
            + Yaml.Policy("web", "app: web", From("app: cart", 8080)) + Yaml.Policy("job", "app: job", "policyTypes: [Egress]"));

        var result = await lab.PredictAsync(Yaml.Policy("web", "app: web", $"ingress: [{rule}]"));

        Assert.Equal(opened.Select(route => $"opened {route}"), result.Findings.Select(Text));
    }

    [Fact]
    public async Task A_new_label_opens_what_an_unchanged_policy_allows_for_it()
    {
        var lab = new ChangeLab().Install(s_web + Workload("db") + Yaml.Policy("db", "app: db", From("role: admin", 5432)));

        var finding = Assert.Single((await lab.PredictAsync(Workload("web", "role: admin", "{containerPort: 8080}"))).Findings);

        Assert.Equal(("opened shop/web → shop/db tcp/5432", "spec.template.metadata.labels.role"), (Text(finding), Assert.Single(finding.Fields).Change!.Path));
    }

    [Theory]
    [MemberData(nameof(Families))]
    public async Task A_pod_that_leaves_its_EgressAddress_gets_its_nodes_address(bool isV6)
    {
        var egress =
            Custom("EgressAddress", "bank", "namespaceSelector: {}, podSelector: {matchLabels: {pays: 'yes'}}, addresses: [192.0.2.100, '2001:db8::100']");
        var lab = new ChangeLab(isV6).Install(Workload("worker", "pays: 'yes'") + egress);
        lab.Record(new TrafficFlow(lab.Pod("worker"), lab.Outside(7), PortRange.Tcp, 443));

        foreach (var result in new[] { await lab.PredictAsync(Workload("worker")), await lab.PredictAsync("", deleted: ["egressaddress/bank"]) })
        {
            var finding = Assert.Single(result.Findings);
            Assert.Equal($"source shop/worker → {lab.External(7)} tcp/443", Text(finding));
            Assert.Equal($"the server would see its node's address instead of the egress IP {lab.Address("192.0.2.100", "2001:db8::100")}", finding.Reason);
            Assert.Single(finding.Fields);
        }
    }

    [Fact]
    public async Task The_oldest_EgressAddress_wins_and_one_without_the_family_drops()
    {
        var lab = new ChangeLab(isV6: true).Install(Workload("worker"));
        lab.Record(new TrafficFlow(lab.Pod("worker"), lab.Outside(7), PortRange.Tcp, 443));
        var onlyV4 = Custom("EgressAddress", "a-new", "namespaceSelector: {}, addresses: [192.0.2.100]");

        Assert.Equal(Cause.Dropped, Assert.Single((await lab.PredictAsync(onlyV4)).Findings).Cause);
        Assert.Empty((await lab.Install(Custom("EgressAddress", "old", "namespaceSelector: {}, addresses: ['2001:db8::100']")).PredictAsync(onlyV4)).Findings);
    }

    [Fact]
    public async Task A_pool_changes_the_source_of_new_pods_and_the_blocks_that_match_them()
    {
        var lab = new ChangeLab().Install(Workload("worker") + s_web + Yaml.Policy("web", "app: web", "ingress: [{from: [{ipBlock: {cidr: 10.244.0.0/16}}]}]"));
        lab.Record(new TrafficFlow(lab.Pod("worker"), lab.Outside(7), PortRange.Tcp, 443)).Connect("worker", "web", 8080);

        var result = await lab.PredictAsync(Custom("PodIPPool", "routed",
            "subnets: [{cidr: 10.60.0.0/22}], podSelector: {matchLabels: {app: worker}}, masquerade: false"));

        Assert.Equal(["break shop/worker → shop/web tcp/8080", "source shop/worker → 198.51.100.7 tcp/443"], result.Findings.Select(Text));
        Assert.All(result.Findings, finding => Assert.Equal("new.yaml: PodIPPool routed is added", $"{Assert.Single(finding.Fields)}"));
    }

    [Fact]
    public async Task A_drain_moves_a_client_to_another_nodes_address()
    {
        var lab = new ChangeLab().Install(Workload("worker"));

        var result = await lab.Record(new TrafficFlow(lab.Pod("worker"), lab.Outside(7), PortRange.Tcp, 443)).PredictAsync("", drained: [NodeA]);

        Assert.Equal("the server would see another node's address instead of its node's address", Assert.Single(result.Findings).Reason);
    }

    private static string WebService(string spec) => Yaml.Service("web", "app: web", spec.Contains("ClusterIP", StringComparison.Ordinal) || spec.Length == 0
        ? "{port: 80, targetPort: 8080}" : Port, spec);

    private static TrafficFlow Entering(ChangeLab lab, IpAddress? address, ushort port) =>
        new(lab.Outside(7), lab.Pod("web"), PortRange.Tcp, 8080) { Service = new TrafficService("shop/web", address, port) };
}
