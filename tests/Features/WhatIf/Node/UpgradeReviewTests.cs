using Fabric.FlowRecords;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>The records are as the last release writes them beside kube-proxy. The client runs on node A, and the server on node B.</summary>
[Trait("Feature", "what-if")]
public abstract class UpgradeReviewTests(bool isV6)
{
    private const string NoEgress = "policyTypes: [Egress]", NoIngress = "policyTypes: [Ingress]", Audited = "annotations: {fabric.cni.dev/audit: 'true'}";

    private const string HostPort = """{"containers": [{"name": "main", "ports": [{"containerPort": 8080, "hostPort": 8888}]}]}""";

    private ChangeLab Lab => field ??= CreateLab();

    private TrafficEnd Client => Lab.Pod("client");

    private TrafficEnd Server => Lab.Pod("server");

    private IpAddress Balancer => Lab.Address("203.0.113.1", "2001:db8:113::1");

    private string Nodes => isV6 ? "'2001:db8::/64'" : "192.0.2.0/24";

    [Fact]
    public async Task An_isolated_pod_loses_its_own_node()
    {
        Lab.Install(Yaml.Policy("deny", "app: client", NoEgress)).Record(Tcp(Client, Node(1), 9100), attempts: 3);
        Lab.Pass(TimeSpan.FromHours(1));
        Lab.Record(Tcp(Client, Node(1), 9100), attempts: 4);

        var cut = await MustCutAsync("shop/client → its own node tcp/9100 OwnNode");

        Assert.Equal((7, Lab.Now), (cut.Connections, cut.Last));
        Assert.EndsWith("no rule of NetworkPolicy shop/deny allows it", cut.Causes[0].Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Outside_does_not_cover_a_further_address_of_the_own_node()
    {
        var cache = Node(1) with { Address = Lab.Address("169.254.20.10", "fd00:53::10") };
        Lab.Install(Traffic("client", "egress: [{to: [{outside: {}}]}]")).Record(Tcp(Client, cache, 53));

        await MustCutAsync($"shop/client → {cache.Address} tcp/53 OwnNode");
    }

    [Fact]
    public async Task An_API_server_on_the_own_node_gets_a_rule_for_the_API_server()
    {
        var slice = $$"""
            ---
            {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: kubernetes, labels: {kubernetes.io/service-name: kubernetes} },
             addressType: {{(isV6 ? "IPv6" : "IPv4")}}, ports: [{port: 6443}], endpoints: [{addresses: ["{{Node(1).Address}}"]}]}
            """;
        Lab.Install(Service("kubernetes", "", "{port: 443, targetPort: 6443}") + slice, "default").Install(Yaml.Policy("deny", "app: client", NoEgress));
        Lab.Record(Tcp(Client, Node(1), 6443) with { Service = new TrafficService("default/kubernetes", Lab.Address("10.96.0.1", "fd00:96::1"), 443) });

        var cut = await MustCutAsync("shop/client → the API server tcp/6443 via Service default/kubernetes OwnNode");

        Assert.Contains("""[{"apiServer":{}}]""", $"{cut.Causes[0].Policy}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_ClusterIP_that_was_not_translated_needs_a_rule_unless_it_refused()
    {
        var (foreign, empty) = (Lab.Address("10.96.0.200", "fd00:96::200"), Lab.Address("10.96.0.201", "fd00:96::201"));
        var once = new OutcomeCount(1, Lab.Now, Lab.Now);
        Lab.Install(Yaml.Policy("deny", "app: client", NoEgress))
            .Record(Untranslated(foreign), outcomes: TrafficOutcomes.Of(TrafficOutcome.Established, once))
            .Record(Untranslated(empty), outcomes: TrafficOutcomes.Of(TrafficOutcome.Refused, once), attempts: 2);

        await MustCutAsync($"shop/client → {foreign} tcp/80 ClusterIp");

        TrafficFlow Untranslated(IpAddress address) =>
            Tcp(Client, new TrafficEnd(address, TrafficEndKind.External), 80) with { Service = new TrafficService(null, address, 80) };
    }

    [Fact]
    public async Task A_pod_at_another_nodes_node_port_is_judged_at_both_ends_and_its_node_is_not_blamed()
    {
        Lab.Install(Yaml.Policy("nodes", "app: client", $"{NoEgress}, egress: [{{to: [{{ipBlock: {{cidr: {Nodes}}}}}]}}]") + AdmitOutside());
        Lab.Record(Tcp(Client, Node(2), 30080)).Record(AtNodePort(Node(1)), entry: NodeB);

        var cut = await MustCutAsync("shop/client → shop/server tcp/8080 via node port 30080 of Service shop/web RealServer RealClient");

        Assert.Equal(1, cut.Connections);
    }

    [Fact]
    public async Task A_node_at_another_nodes_node_port_is_no_longer_outside()
    {
        Lab.Install(AdmitOutside()).Record(Tcp(Node(1), Node(2), 30080)).Record(AtNodePort(Node(1)), entry: NodeB);

        await MustCutAsync("node node-a → shop/server tcp/8080 via Service shop/web RealClient");
    }

    [Fact]
    public async Task A_pod_at_a_host_port_is_no_longer_its_node()
    {
        Lab.Install(Traffic("server", "ingress: [{from: [{nodeSelector: {}}]}]")).Record(Tcp(Client, Node(2), 8888)).Record(Tcp(Node(1), Server, 8080));

        await MustCutAsync("shop/client → shop/server tcp/8080 via host port 8888 RealClient");
    }

    [Fact]
    public async Task External_clients_that_were_admitted_as_a_gateway_share_one_rule()
    {
        Lab.Install(Yaml.Policy("gateway", "app: server", $"ingress: [{{from: [{{ipBlock: {{cidr: '{Gateway(1)}/{Gateway(1).Width}'}}}}]}}]"));
        foreach (var host in new[] { 7, 8 })
            Lab.Record(AtBalancer(Lab.Outside(host)), entry: NodeA);

        await MustCutAsync($"{Lab.External(7)} and 1 more → shop/server tcp/8080 via Service shop/web RealClient");
    }

    [Fact]
    public async Task A_Deny_rule_that_begins_to_hold_is_named_instead_of_a_policy()
    {
        var deny = $"isolate: [], ingress: [{{action: Deny, from: [{{ipBlock: {{cidr: '{Lab.External(7)}/{Lab.External(7).Width}'}}}}]}}]";
        Lab.Install(Traffic("server", deny)).Record(AtBalancer(Lab.Outside(7)), entry: NodeA).Record(AtBalancer(Lab.Outside(8)), entry: NodeA);

        var cut = Assert.Single((await Lab.ReviewUpgradeAsync()).Cuts);

        Assert.Equal(($"{Lab.External(7)}", null), (cut.Client, cut.Causes[0].Policy));
        Assert.Contains("TrafficPolicy shop/server, ingress[0]", cut.Causes[0].Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_domain_name_no_longer_opens_a_pod_or_the_endpoints_of_a_LoadBalancer_IP()
    {
        var named = Server with { Domain = "shop.example" };
        Lab.Install(Traffic("client", "egress: [{to: [{domain: shop.example}]}]")).Record(Tcp(Client, named, 9090))
            .Record(AtBalancer(Client) with { Target = named }).Record(Tcp(Client, Lab.Outside(9) with { Domain = "shop.example" }, 443));

        await MustCutAsync("shop/client → shop/server tcp/8080 via Service shop/web DomainName", "shop/client → shop/server tcp/9090 DomainName");
    }

    [Fact]
    public async Task An_allow_rule_in_audit_mode_no_longer_admits()
    {
        Lab.Install(Yaml.Policy("deny", "app: server", NoIngress) + Yaml.Policy("draft", "app: server", From("app: client", 8080), Audited));
        Lab.Connect("client", "server", 8080);

        await MustCutAsync("shop/client → shop/server tcp/8080 AuditMode");
    }

    [Fact]
    public async Task A_namespace_in_audit_mode_gets_a_cluster_wide_policy()
    {
        Lab.Patch(NamespaceObject.Resource, null, Shop, """{"metadata": {"annotations": {"fabric.cni.dev/audit": "true"}}}""");
        Lab.Install(Custom("ClusterTrafficPolicy", "deny", "podSelector: {}, isolate: [Egress]") + Traffic("client", "egress: [{to: [{domain: a.example}]}]"));
        Lab.Record(Tcp(Client, Lab.Outside(9) with { Domain = "a.example" }, 443));

        var cut = await MustCutAsync("shop/client → a.example tcp/443 AuditMode");

        Assert.Contains("""[{"domain":"a.example"}]""", $"{cut.Causes[0].Policy}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connections_that_stay_exempt_or_are_denied_already_are_not_listed()
    {
        Lab.Install(Yaml.Policy("deny", "", "policyTypes: [Ingress, Egress]")).Connect("client", "server", 8080).Record(Tcp(Node(2), Server, 8080))
            .Call("server", "web", 80, "server", 8080).Record(Tcp(Client, Node(2), 30080)).Record(AtBalancer(Lab.Outside(7)), entry: NodeA);

        var result = await Lab.ReviewUpgradeAsync();

        Assert.Equal((0, 0), (result.Cuts.Length, result.Gaps.Length));
    }

    [Theory]
    [InlineData("ingress: [{from: [{outside: {}}]}]", false)]
    [InlineData("ingress: [{from: [{ipBlock: {cidr: 10.244.0.0/16}}, {ipBlock: {cidr: 'fd00:244::/32'}}]}]", true)]
    [InlineData("ingress: [{from: [{outside: {}}]}, {action: Deny, from: [{outside: {cidr: 198.51.100.0/24}}]}]", true)]
    public async Task Summed_up_clients_are_not_checked_unless_a_rule_admits_every_address(string rules, bool isGap)
    {
        var many = new TrafficEnd(Lab.Address("0.0.0.0", "::"), TrafficEndKind.External);
        Lab.Install(Traffic("server", rules)).Record(AtBalancer(many), entry: NodeA);

        var result = await Lab.ReviewUpgradeAsync();

        Assert.Empty(result.Cuts);
        Assert.Equal(isGap ? ["the records don't name some clients of shop/server at tcp/8080"] : [], result.Gaps.Select(gap => gap.Reason));
    }

    [Fact]
    public async Task Missing_records_are_gaps_once_the_cluster_has_a_policy()
    {
        Lab.Supply = node => node.Node.Value == NodeA ? NodeRequests.None(node.Node, Lab.Now, "its agent keeps no flow records")
            : node with { Losses = [new TrafficLoss(node.Node, TrafficLossKind.Gap, Lab.Now, Lab.Now, 30)] };
        Assert.Empty((await Lab.ReviewUpgradeAsync()).Gaps);

        var gaps = (await Lab.Install(AdmitOutside()).ReviewUpgradeAsync()).Gaps;

        Assert.Equal([$"{NodeA}: its agent keeps no flow records", $"{NodeB}: it recorded no new connections for 30 s"],
            gaps.Select(gap => $"{gap.Node}: {gap.Reason.Split(',')[0]}"));
    }

    private static TrafficFlow Tcp(TrafficEnd source, TrafficEnd target, ushort port) => new(source, target, PortRange.Tcp, port);

    private static string Traffic(string app, string spec) => Custom("TrafficPolicy", app, $"podSelector: {{matchLabels: {{app: {app}}}}}, {spec}");

    private static string AdmitOutside() => Traffic("server", "ingress: [{from: [{outside: {}}]}]");

    private static string Describe(CutConnection cut) =>
        $"{cut.Client} → {cut.Server} {cut.Port}{(cut.Via is null ? "" : $" via {cut.Via}")} {string.Join(' ', cut.Causes.Select(cause => cause.Rule))}";

    /// <summary>Also applies the cuts' policies, which must isolate no pod and leave nothing to cut.</summary>
    private async Task<CutConnection> MustCutAsync(params string[] expected)
    {
        var result = await Lab.ReviewUpgradeAsync();
        Assert.Equal(expected, result.Cuts.Select(Describe));
        Assert.Empty(result.Gaps);
        foreach (var policy in result.Cuts.SelectMany(cut => cut.Causes, (_, cause) => cause.Policy!.Value))
        {
            Assert.True(PolicyManifest.Read(policy, Shop) is { IsolatesIngress: false, IsolatesEgress: false, Problems: [] }, $"{policy}");
            Lab.Install($"{policy}");
        }
        Assert.Empty((await Lab.ReviewUpgradeAsync()).Cuts);
        return result.Cuts[0];
    }

    private TrafficEnd Node(int number) =>
        new(Lab.Address($"192.0.2.{number}", $"2001:db8::{number}"), TrafficEndKind.Node, new NodeName(number == 1 ? NodeA : NodeB));

    private IpAddress Gateway(int node) => Lab.Address($"10.244.{node}.1", $"fd00:244:{node}::1");

    private TrafficFlow AtNodePort(TrafficEnd source) =>
        Tcp(source, Server, 8080) with { Service = new TrafficService("shop/web", Node(2).Address, 30080), TranslatedSource = Gateway(2) };

    private TrafficFlow AtBalancer(TrafficEnd source) =>
        Tcp(source, Server, 8080) with { Service = new TrafficService("shop/web", Balancer, 80), TranslatedSource = Gateway(1) };

    private ChangeLab CreateLab()
    {
        var lab = new ChangeLab(isV6).Install(Service("web", "app: server", "{port: 80, targetPort: 8080, nodePort: 30080}", "type: LoadBalancer"));
        lab.AddPod("client", "app=client");
        lab.AddPod("server", "app=server", NodeB, spec: HostPort);
        foreach (var (name, number) in new[] { (NodeA, 1), (NodeB, 2) })
        {
            lab.Patch(NodeObject.Resource, null, name, $$"""
                {"status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.{{number}}"}, {"type": "InternalIP", "address": "2001:db8::{{number}}"}]} }
                """, "status");
        }
        return lab;
    }

    public sealed class InIPv4() : UpgradeReviewTests(isV6: false);

    public sealed class InIPv6() : UpgradeReviewTests(isV6: true);
}
