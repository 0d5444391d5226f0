using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.WhatIf;
using static Fabric.Node.Tests.WhatIf.ChangeLab;
using static Fabric.Node.Tests.WhatIf.Yaml;

namespace Fabric.Node.Tests.WhatIf;

/// <summary>Which endpoints a client gets, and which ends policies see. The client cart and the server east are on node A, and west is on node B.</summary>
[Trait("Feature", "what-if")]
public sealed class ServiceRouteChangeTests
{
    private const string Call = "shop/cart → Service shop/db tcp/80", Port = "{port: 80, targetPort: 5432}";

    private static readonly string s_lockWest = Yaml.Policy("west", "side: west", "policyTypes: [Ingress]");

    [Theory]
    [InlineData("", "west", true)]
    [InlineData("trafficDistribution: PreferClose", "west", false)]
    [InlineData("trafficDistribution: PreferClose", "east", true)]
    [InlineData("trafficDistribution: PreferSameNode", "east", false)]
    public async Task A_denial_at_an_endpoint_that_hints_exclude_breaks_nothing(string spec, string zoneOfB, bool breaks)
    {
        var lab = Start(Yaml.Service("db", "app: db", Port, spec), zoneOfB).Call("cart", "db", 80, "east", 5432);

        Assert.Equal(breaks ? [$"break {Call}"] : [], (await lab.PredictAsync(s_lockWest)).Findings.Select(Text));
    }

    [Fact]
    public async Task Removing_the_hints_leads_the_client_to_an_endpoint_that_denies_it()
    {
        var lab = Start(Yaml.Service("db", "app: db", Port, "trafficDistribution: PreferClose") + s_lockWest).Call("cart", "db", 80, "east", 5432);

        var finding = Assert.Single((await lab.PredictAsync(Yaml.Service("db", "app: db", Port),
            previous: Yaml.Service("db", "app: db", Port, "trafficDistribution: PreferClose"))).Findings);

        Assert.Equal($"break {Call}", Text(finding));
        Assert.Contains(finding.Fields, field => field.Change?.Path == "spec.trafficDistribution");
    }

    [Theory]
    [InlineData("east", "west", false)]
    [InlineData("west", "east", true)]
    public async Task Automatic_hints_are_read_from_the_EndpointSlices(string hintOfEast, string hintOfWest, bool breaks)
    {
        var lab = Start(Yaml.Service("db", "app: db", Port));
        lab.Patch(ServiceObject.Resource, Shop, "db", """{"metadata": {"annotations": {"service.kubernetes.io/topology-mode": "Auto"}}}""");
        lab.Api.LoadText($$"""
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: db-1, labels: {kubernetes.io/service-name: db, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io} }
            addressType: IPv4
            endpoints:
              - {addresses: [{{lab.Pod("east").Address}}], hints: {forZones: [{name: {{hintOfEast}} }]} }
              - {addresses: [{{lab.Pod("west").Address}}], hints: {forZones: [{name: {{hintOfWest}} }]} }
            """, Shop);

        var result = await lab.Call("cart", "db", 80, "east", 5432).PredictAsync(s_lockWest);

        Assert.Equal(breaks ? [$"break {Call}"] : [], result.Findings.Select(Text));
    }

    [Theory]
    [InlineData("{podSelector: {matchLabels: {app: db}}}", false)]
    [InlineData("{ipBlock: {cidr: 192.0.2.0/24}}", true)]
    public async Task A_pod_at_another_nodes_node_port_is_judged_by_the_endpoint(string peer, bool breaks)
    {
        var lab = AtNodePortOfB(Start(NodePortService("")));

        var result = await lab.PredictAsync(Yaml.Policy("cart", "app: cart", $"policyTypes: [Egress], egress: [{{to: [{peer}]}}]")
            + Yaml.Policy("db", "app: db", From("app: cart", 5432)));

        Assert.Equal(breaks ? ["break shop/cart → Service shop/db tcp/30080"] : [], result.Findings.Select(Text));
    }

    [Theory]
    [InlineData("west", false)]
    [InlineData("east", true)]
    public async Task With_the_policy_Local_a_pod_gets_only_the_dialled_nodes_endpoints(string side, bool breaks)
    {
        var lab = AtNodePortOfB(Start(NodePortService("externalTrafficPolicy: Local")));

        var result = await lab.PredictAsync(NodePortService("externalTrafficPolicy: Local", $"app: db, side: {side}"));

        Assert.Equal(breaks ? [Cause.NoEndpoint] : [], result.Findings.Select(finding => finding.Cause));
    }

    [Fact]
    public async Task Egress_isolation_covers_the_pods_own_node_and_no_domain_name_opens_it()
    {
        var lab = Start("");
        var node = new TrafficEnd(IpAddress.Parse("192.0.2.1"), TrafficEndKind.Node, new NodeName(NodeA)) { Domain = "agent.example.org" };
        lab.Record(new TrafficFlow(lab.Pod("cart"), node, PortRange.Tcp, 8126));

        var result = await lab.PredictAsync(
            Yaml.Policy("cart", "app: cart", "policyTypes: [Egress]", "annotations: {fabric.cni.dev/egress-domains: agent.example.org}"));

        var finding = Assert.Single(result.Findings, found => found.Effect == Effect.Break);
        Assert.Equal(Cause.Policy, finding.Cause);
        Assert.DoesNotContain("egress-domains", finding.Remedy, StringComparison.Ordinal);
    }

    private static string NodePortService(string spec, string selector = "app: db") =>
        Yaml.Service("db", selector, "{port: 80, targetPort: 5432, nodePort: 30080}", $"type: NodePort, {spec}");

    private static ChangeLab AtNodePortOfB(ChangeLab lab) => lab.Record(isOpen: false,
        flow: new TrafficFlow(lab.Pod("cart"), lab.Pod("west"), PortRange.Tcp, 5432) { Service = new("shop/db", IpAddress.Parse("192.0.2.2"), 30080) });

    private static ChangeLab Start(string manifests, string zoneOfB = "west")
    {
        var lab = new ChangeLab().Install(manifests);
        foreach (var (node, zone) in new[] { (NodeA, "east"), (NodeB, zoneOfB) })
            lab.Patch(NodeObject.Resource, null, node, $$"""{"metadata": {"labels": {"topology.kubernetes.io/zone": "{{zone}}"} } }""");
        lab.AddPod("cart", "app=cart");
        lab.AddPod("east", "app=db,side=east");
        lab.AddPod("west", "app=db,side=west", NodeB);
        return lab;
    }
}
