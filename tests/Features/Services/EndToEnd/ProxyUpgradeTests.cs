using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Services;

namespace Fabric.EndToEnd;

/// <summary>Two nodes that begin with the last release's agent and its default options.</summary>
public sealed class ProxyUpgradeLab : KubeProxyLab
{
    protected override string? Missing => base.Missing ?? (Shipped.ReleasedAgent is null ? "no earlier agent is at hand (make test-all builds it)" : null);

    protected override void Prepare(EndToEndNode node)
    {
        node.Program = Shipped.ReleasedAgent;
        base.Prepare(node);
    }
}

/// <summary>An upgrade beside the real kube-proxy, under policies for both ends.</summary>
[Collection(EarlierAgentLab.Collection)]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class ProxyUpgradeTests(ProxyUpgradeLab lab) : IClassFixture<ProxyUpgradeLab>
{
    private const int PodPort = 8080, NodePort = 30080;

    private static readonly string[] s_clusterIps = ["10.96.0.90", "fd00:10:96::90"];

    [SkippableFact]
    public Task Connections_to_Services_survive_the_rollout_and_new_ones_work_at_each_step() => lab.TestAsync(async () =>
    {
        using var near = await RunAsync(lab.Second, "near", "client");
        using var far = await RunAsync(lab.First, "far", "client");
        using var shop = await RunAsync(lab.Second, "shop", "shop");
        using var server = EchoConnections.Serve(shop.Namespace, PodPort);
        PutObjects(shop);
        using var firstProxy = lab.StartProxy(lab.First, "iptables");
        using var secondProxy = lab.StartProxy(lab.Second, "iptables");
        await LabWait.UntilAsync(() => Task.FromResult(!far.Pings(near.Address) && !near.Pings(far.Address)), "the policies apply", TimeSpan.FromSeconds(90));
        using var kept = new EchoConnections();
        await OpenAsync(kept, "before the upgrade");

        foreach (var node in lab.Nodes)
        {
            var dryRun = node.DryRun();
            await RestartAsync(node, program: null);
            await FabricTool.UntilJournalledAsync(node, "default/shop", shop.AddressV6);
            Assert.True(dryRun.OmitsServices);
            Assert.Contains(dryRun.Added, flow => flow.Contains($"zone={ServiceLayout.ServiceZone}", StringComparison.Ordinal));
            Assert.Empty(dryRun.Verdicts);
            Assert.False(node.DryRun().OmitsServices);
            await OpenAsync(kept, $"after the upgrade of {node.Lab.Name}");
        }
        foreach (var node in lab.Nodes)
        {
            using var fresh = new EchoConnections();
            await RestartAsync(node, Shipped.ReleasedAgent);
            await OpenAsync(fresh, $"after the rollback of {node.Lab.Name}");
        }

        async Task OpenAsync(EchoConnections connections, string when)
        {
            foreach (var client in (LabNamespace[])[near.Namespace, far.Namespace, lab.First.Namespace, lab.Underlay.Namespace])
            {
                foreach (var address in lab.Nodes.SelectMany(node => (string[])[$"{node.Lab.Address}", $"{node.Lab.AddressV6}"]))
                    await connections.OpenAsync(client, address, NodePort);
                foreach (var address in client == lab.Underlay.Namespace ? [] : s_clusterIps)
                    await connections.OpenAsync(client, address, 80);
            }
            await connections.MustAllAnswerAsync(when);
        }
    });

    private static async Task RestartAsync(EndToEndNode node, string? program)
    {
        Assert.Equal(0, node.Agent!.Terminate());
        node.Program = program;
        await node.StartAsync();
    }

    private async Task<Pod> RunAsync(EndToEndNode node, string name, string app)
    {
        var pod = await lab.AttachAsync(node, name, app);
        var status = $$"""{"status": {"phase": "Running", "podIP": "{{pod.Address}}", "podIPs": [{"ip": "{{pod.Address}}"}, {"ip": "{{pod.AddressV6}}"}]} }""";
        await lab.Api.PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(status)), "status", default);
        return pod;
    }

    /// <remarks>The last release sees another node's address where a pod dials that node's node port, so the clients' policy allows it.</remarks>
    private void PutObjects(Pod shop) => lab.Server.Apply($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: shop, namespace: default}
        spec: {type: NodePort, ipFamilyPolicy: RequireDualStack, clusterIP: {{{s_clusterIps[0]}}}, clusterIPs: [{{{s_clusterIps[0]}}}, '{{{s_clusterIps[1]}}}'],
          ports: [{name: http, port: 80, nodePort: {{{NodePort}}}}]}
        ---
        {{{Slice(shop, "IPv4", shop.Address)}}}
        ---
        {{{Slice(shop, "IPv6", shop.AddressV6)}}}
        ---
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: clients, namespace: default}
        spec:
          podSelector: {matchLabels: {app: client}}
          policyTypes: [Egress]
          egress: [{to: [{podSelector: {matchLabels: {app: shop}} }]}, {ports: [{port: {{{NodePort}}} }]}]
        ---
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: shop, namespace: default}
        spec: {podSelector: {matchLabels: {app: shop}}, ingress: [{ports: [{port: {{{PodPort}}}}]}]}
        """);

    private static string Slice(Pod shop, string family, string address) => $$$"""
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: shop-{{{family.ToLowerInvariant()}}}, namespace: default, labels: {kubernetes.io/service-name: shop}}
        addressType: {{{family}}}
        endpoints: [{addresses: ['{{{address}}}'], nodeName: {{{shop.Node.Lab.Name}}}}]
        ports: [{name: http, port: {{{PodPort}}}}]
        """;
}
