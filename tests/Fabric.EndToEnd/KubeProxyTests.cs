using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class KubeProxyLab() : EgressLab("vxlan")
{
    protected override string? Missing => base.Missing ?? LabKubernetes.MissingWith("kube-proxy");
}

[Trait("Tier", "all")]
public sealed class KubeProxyIptablesTests(KubeProxyLab lab) : KubeProxyTests(lab, "iptables"), IClassFixture<KubeProxyLab>;

[Trait("Tier", "all")]
public sealed class KubeProxyNftablesTests(KubeProxyLab lab) : KubeProxyTests(lab, "nftables"), IClassFixture<KubeProxyLab>;

/// <summary>The real kube-proxy beside the agents, and the change-over from it as docs/install.md has it.</summary>
public abstract class KubeProxyTests(KubeProxyLab lab, string mode)
{
    private const string ClusterIp = "10.96.0.90", Balancer = "10.90.0.100", Egress = "10.90.0.101";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    private static string Program => Path.Combine(LabKubernetes.Assets, "kube-proxy");

    [SkippableFact]
    public Task Addresses_of_a_pool_work_with_kube_proxy_beside_it_and_after_it() => lab.TestAsync(async () =>
    {
        using var client = await lab.AttachAsync(lab.First, "client", "client");
        using var shop = await lab.AttachAsync(lab.Second, "shop", "shop");
        using var server = LabTraffic.Serve(shop.Namespace, EgressLab.Port, "shop");
        PutObjects(shop);
        using (StartProxy(lab.First))
        using (StartProxy(lab.Second))
        {
            await ServesAsync(client, "kube-proxy serves");
            foreach (var node in lab.Nodes)
            {
                node.Options["services"] = "all";
                await node.CrashAndRestartAsync();
                await LabWait.UntilAsync(() => NamesRulesAsync(node), "the agent names kube-proxy's rules", Long);
            }
            await ServesAsync(client, "both serve");
        }
        foreach (var node in lab.Nodes)
            node.Namespace.Run(Program, "--cleanup");
        await ServesAsync(client, "the agents serve");
        await LabWait.UntilAsync(async () => !await NamesRulesAsync(lab.First), "the agent finds no more rules of kube-proxy", Long);
    });

    private static async Task<bool> NamesRulesAsync(EndToEndNode node) =>
        (await NodeAdmin.StatusAsync(node)).Conditions.Any(c => c.Contains("rules of kube-proxy", StringComparison.Ordinal));

    private async Task ServesAsync(Pod client, string when)
    {
        foreach (var (at, address, port, answer) in new[]
        {
            (client.Namespace, ClusterIp, 80, $"shop {client.Address}"), (client.Namespace, Balancer, 80, "shop "),
            (lab.First.Namespace, ClusterIp, 80, "shop "), (lab.Underlay.Namespace, Balancer, 80, "shop "),
            (client.Namespace, EgressLab.Server4, EgressLab.Port, $"outside {Egress}"),
        })
        {
            await LabWait.UntilAsync(async () => (await LabTraffic.AskAsync(at, address, port))?.StartsWith(answer, StringComparison.Ordinal) == true,
                $"{when}: {address} answers {at.Name} with '{answer}'", Long);
        }
    }

    private AgentProcess StartProxy(EndToEndNode node)
    {
        node.Namespace.Ip("route", "replace", "default", "via", ServiceLab.Outside);
        return AgentProcess.Start(node.Namespace, Path.Combine(node.Ovs.Folder, "kube-proxy.log"), new Dictionary<string, string>
        {
            ["kubeconfig"] = lab.Server.KubeconfigFor($"proxy-{node.Lab.Name}"),
            ["hostname-override"] = node.Lab.Name,
            ["proxy-mode"] = mode,
            ["cluster-cidr"] = node.Options["cluster-cidr"],
            // The limit is the whole machine's.
            ["conntrack-max-per-core"] = "0",
        }, Program);
    }

    private void PutObjects(Pod shop) => lab.Server.Apply($$$"""
        apiVersion: fabric.cni.dev/v1alpha1
        kind: AddressPool
        metadata: {name: public}
        spec: {addresses: [{{{Balancer}}}-{{{Egress}}}]}
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: EgressAddress
        metadata: {name: clients}
        spec: {namespaceSelector: {}, addresses: [{{{Egress}}}]}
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
        ports: [{name: http, port: {{{EgressLab.Port}}}}]
        """);
}
