using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class DualStackAddressLab : KubernetesLab
{
    public DualStackAddressLab()
        : base(2, isStore: false, ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48"), ("service-cidr", "10.96.0.0/12,fd00:10:96::/112"), ("services", "all")) =>
        HasIpv6Underlay = true;
}

/// <summary>A Service with addresses of both families, which a client outside finds by ARP and by neighbour discovery.</summary>
[Trait("Feature", "load-balancer")]
[Trait("Tier", "all")]
public sealed class DualStackAddressTests(DualStackAddressLab lab) : IClassFixture<DualStackAddressLab>
{
    private const string Address4 = "10.90.0.100", Address6 = "fd00:90::64";

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task A_client_outside_is_answered_in_both_families_by_whichever_node_has_the_addresses() => lab.TestAsync(async () =>
    {
        ServiceLab.MakeOutside(lab.Underlay, ipv6: true);
        using var pod = await lab.First.AddPodAsync(ipv6: true);
        using var server = LabTraffic.Serve(pod.Namespace, HostServiceLab.PodPort, "shop");
        lab.Server.Apply($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [{{Address4}}, '{{Address6}}']}
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: shop, namespace: default}
            spec:
              type: LoadBalancer
              ipFamilyPolicy: RequireDualStack
              clusterIP: 10.96.0.90
              clusterIPs: [10.96.0.90, 'fd00:10:96::90']
              ports: [{name: http, port: 80, nodePort: 30060}]
            """);
        foreach (var (family, address) in new[] { (4, pod.Address), (6, pod.AddressV6) })
        {
            lab.Server.Apply($$$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: shop-{{{family}}}, namespace: default, labels: {kubernetes.io/service-name: shop}}
                addressType: IPv{{{family}}}
                endpoints: [{addresses: ['{{{address}}}'], nodeName: {{{lab.First.Lab.Name}}}}]
                ports: [{name: http, port: {{{HostServiceLab.PodPort}}}}]
                """);
        }

        foreach (var (drained, holder) in new[] { (lab.First, lab.Second), (lab.Second, lab.First) })
        {
            (await FabricTool.RunAsync(holder, "node", "drain", drained.Lab.Name)).MustEndWith(0);
            foreach (var (address, client) in new[] { (Address4, ServiceLab.Outside), (Address6, ServiceLab.OutsideV6) })
            {
                await LabWait.UntilAsync(async () => !drained.Namespace.Ip("address").Contains($" {address}/", StringComparison.Ordinal)
                    && await LabTraffic.AskAsync(lab.Underlay.Namespace, address, 80, client) == $"shop {client}",
                    $"{holder.Lab.Name} announces {address}", VirtualIpTests.Long);
            }
            (await FabricTool.RunAsync(holder, "node", "undrain", drained.Lab.Name)).MustEndWith(0);
        }
    });
}
