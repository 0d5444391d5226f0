using Fabric.Lab;

namespace Fabric.EndToEnd;

[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class KubeProxyIptablesTests(KubeProxyLab lab) : KubeProxyTests(lab, "iptables"), IClassFixture<KubeProxyLab>;

[Trait("Feature", "egress")]
[Trait("Feature", "services")]
[Trait("Tier", "all")]
public sealed class KubeProxyNftablesTests(KubeProxyLab lab) : KubeProxyTests(lab, "nftables"), IClassFixture<KubeProxyLab>;

/// <summary>The real kube-proxy beside the agents, and the change-over from it. It masquerades too, and must leave egress IPs alone.</summary>
public abstract class KubeProxyTests(KubeProxyLab lab, string mode)
{
    private const string ClusterIp = "10.96.0.90", Balancer = "10.90.0.100", Egress = "10.90.0.101";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task LoadBalancer_and_egress_IPs_work_with_kube_proxy_beside_it_and_after_it() => lab.TestAsync(async () =>
    {
        using var client = await lab.AttachAsync(lab.First, "client", "client");
        using var shop = await lab.AttachAsync(lab.Second, "shop", "shop");
        using var server = LabTraffic.Serve(shop.Namespace, OutsideServerLab.Port, "shop");
        using var peer = await lab.AttachAsync(lab.Second, "peer", "client");
        PutObjects(shop);
        using (lab.StartProxy(lab.First, mode))
        using (lab.StartProxy(lab.Second, mode))
        {
            var rule = mode == "iptables" ? "KUBE-POSTROUTING" : "table ip kube-proxy";
            LabWait.Until(() => lab.Nodes.All(node => node.Namespace.Run("nft", "list", "ruleset").Contains(rule, StringComparison.Ordinal)),
                "kube-proxy has written its rules", Long);
            await ServesAsync(client, peer, "kube-proxy serves");
            foreach (var node in lab.Nodes)
            {
                node.Options["services"] = "all";
                await node.CrashAndRestartAsync();
                await LabWait.UntilAsync(() => NamesRulesAsync(node), "the agent names kube-proxy's rules", Long);
            }
            await ServesAsync(client, peer, "both serve");
        }
        foreach (var node in lab.Nodes)
            node.Namespace.Run(KubeProxyLab.Program, "--cleanup");
        await ServesAsync(client, peer, "the agents serve");
        await LabWait.UntilAsync(async () => !await NamesRulesAsync(lab.First), "the agent finds no more rules of kube-proxy", Long);

        foreach (var node in lab.Nodes)
        {
            node.Options["services"] = "pods";
            await node.CrashAndRestartAsync();
        }
        using (lab.StartProxy(lab.First, mode))
        using (lab.StartProxy(lab.Second, mode))
            await ServesAsync(client, peer, "kube-proxy serves again");
    });

    private static async Task<bool> NamesRulesAsync(EndToEndNode node) =>
        (await NodeAdmin.StatusAsync(node)).Conditions.Any(c => c.Contains("rules of kube-proxy", StringComparison.Ordinal));

    private async Task ServesAsync(Pod client, Pod peer, string when)
    {
        foreach (var (at, address, port, answer) in new[]
        {
            (client.Namespace, ClusterIp, 80, $"shop {client.Address}"), (client.Namespace, Balancer, 80, "shop "),
            (lab.First.Namespace, ClusterIp, 80, "shop "), (lab.Underlay.Namespace, Balancer, 80, "shop "),
            (client.Namespace, ServiceLab.Outside, OutsideServerLab.Port, $"outside {Egress}"),
            (peer.Namespace, ServiceLab.Outside, OutsideServerLab.Port, $"outside {Egress}"),
        })
        {
            await LabWait.UntilAsync(async () => (await LabTraffic.AskAsync(at, address, port))?.StartsWith(answer, StringComparison.Ordinal) == true,
                $"{when}: {address} answers {at.Name} with '{answer}'", Long);
        }
    }

    private void PutObjects(Pod shop) => lab.Server.Apply($$$"""
        apiVersion: fabric.cni.dev/v1alpha1
        kind: AddressPool
        metadata: {name: public}
        spec: {addresses: [{{{Balancer}}}, {{{Egress}}}]}
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: EgressAddress
        metadata: {name: clients}
        spec: {namespaceSelector: {}, podSelector: {matchLabels: {app: client} }, addresses: [{{{Egress}}}]}
        ---
        apiVersion: v1
        kind: Service
        metadata: {name: shop, namespace: default}
        spec: {type: LoadBalancer, clusterIP: {{{ClusterIp}}}, loadBalancerIP: {{{Balancer}}}, ports: [{name: http, port: 80}]}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: shop, namespace: default, labels: {kubernetes.io/service-name: shop}}
        addressType: IPv4
        endpoints: [{addresses: [{{{shop.Address}}}], nodeName: {{{shop.Node.Lab.Name}}}}]
        ports: [{name: http, port: {{{OutsideServerLab.Port}}}}]
        """);
}
