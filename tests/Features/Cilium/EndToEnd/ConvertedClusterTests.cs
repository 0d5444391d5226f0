using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The objects of a cluster that has run Cilium are converted through kubectl, and real agents take over its Services' addresses.</summary>
[Trait("Feature", "cilium")]
[Trait("Tier", "release")]
public sealed class ConvertedClusterTests(DualStackAddressLab lab) : IClassFixture<DualStackAddressLab>
{
    /// <summary>The first address of one pool's CIDR and the last of the other's, which Fabric would not assign from a CIDR.</summary>
    private const string Address4 = "10.90.0.96", Address6 = "fd00:90::67";

    private const string Cilium = """
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: cilium-config, namespace: kube-system}
        data: {ipam: kubernetes, enable-ipv6: "true", enable-l2-announcements: "true", kube-proxy-replacement: "true"}
        ---
        apiVersion: apps/v1
        kind: DaemonSet
        metadata: {name: cilium, namespace: kube-system, labels: {k8s-app: cilium}}
        spec:
          selector: {matchLabels: {k8s-app: cilium}}
          template:
            metadata: {labels: {k8s-app: cilium}}
            spec:
              containers:
                - {name: agent, image: none, env: [{name: KUBERNETES_SERVICE_HOST, value: localhost}, {name: KUBERNETES_SERVICE_PORT, value: "7445"}]}
        ---
        apiVersion: cilium.io/v2
        kind: CiliumLoadBalancerIPPool
        metadata: {name: lan}
        spec: {blocks: [{cidr: 10.90.0.96/30}]}
        ---
        apiVersion: cilium.io/v2
        kind: CiliumLoadBalancerIPPool
        metadata: {name: lan6}
        spec: {blocks: [{cidr: "fd00:90::64/126"}], serviceSelector: {matchLabels: {io.kubernetes.service.name: shop}}}
        ---
        apiVersion: cilium.io/v2alpha1
        kind: CiliumL2AnnouncementPolicy
        metadata: {name: all}
        spec: {loadBalancerIPs: true}
        """;

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task Services_keep_their_addresses_in_both_families() => lab.TestAsync(async () =>
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        var cluster = lab.Server.Real!;
        ServiceLab.MakeOutside(lab.Underlay, ipv6: true);
        using var pod = await lab.First.AddPodAsync(ipv6: true);
        using var server = LabTraffic.Serve(pod.Namespace, HostServiceLab.PodPort, "shop");
        lab.Server.Apply($"{Definition("CiliumLoadBalancerIPPool", "ciliumloadbalancerippools", "v2")}\n---\n"
            + Definition("CiliumL2AnnouncementPolicy", "ciliuml2announcementpolicies", "v2alpha1"));
        lab.Server.Apply($"{Cilium}\n---\n{Services(pod)}");
        var folder = Path.Combine(cluster.Folder, "converted");
        var start = new ProcessStartInfo(Shipped.Tool, ["convert", "cilium", "--kubeconfig", cluster.AdminKubeconfig, "--output-dir", folder]);
        start.Environment["PATH"] = $"{LabKubernetes.Assets}:{start.Environment["PATH"]}";

        (await FabricTool.RunAsync(start)).MustEndWith(0);
        cluster.Kubectl("apply", "-R", "-f", Path.Combine(folder, "objects"));

        Assert.EndsWith("  services: all\napiServer:\n  host: localhost\n  port: 7445\n", File.ReadAllText(Path.Combine(folder, "values.yaml")),
            StringComparison.Ordinal);
        foreach (var (address, client) in new[] { (Address4, ServiceLab.Outside), (Address6, ServiceLab.OutsideV6) })
        {
            await LabWait.UntilAsync(
                async () => (await LabTraffic.AskAsync(lab.Underlay.Namespace, address, 80, client))?.StartsWith("shop ", StringComparison.Ordinal) == true,
                $"a client outside reaches {address}", VirtualIpTests.Long);
        }
        await LabWait.UntilAsync(() => Task.FromResult(AddressesOf("pending") != ""), "the pending Service has an address", VirtualIpTests.Long);
        Assert.Equal([$"{Address4} {Address6}", Address4, "10.90.0.97"], new[] { "shop", "shop-dns", "pending" }.Select(AddressesOf));

        string AddressesOf(string service) => cluster.Kubectl("get", "service", service, "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}").Trim();
    });

    private static string Definition(string kind, string plural, string version) => $$"""
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: {name: {{plural}}.cilium.io}
        spec:
          group: cilium.io
          scope: Cluster
          names: {kind: {{kind}}, plural: {{plural}} }
          versions:
            - {name: {{version}}, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true} } }
        """;

    /// <summary>The addresses of shop were assigned automatically, so only its status has them.</summary>
    private static string Services(Pod pod) => $$"""
        apiVersion: v1
        kind: Service
        metadata: {name: shop, namespace: default, annotations: {lbipam.cilium.io/sharing-key: shop} }
        spec: {type: LoadBalancer, loadBalancerClass: io.cilium/l2-announcer, ipFamilyPolicy: RequireDualStack, ports: [{name: http, port: 80}]}
        status: {loadBalancer: {ingress: [{ip: {{Address4}} }, {ip: "{{Address6}}"}]} }
        ---
        apiVersion: v1
        kind: Service
        metadata: {name: shop-dns, namespace: default, annotations: {io.cilium/lb-ipam-sharing-key: shop, io.cilium/lb-ipam-ips: {{Address4}} } }
        spec: {type: LoadBalancer, ipFamilyPolicy: RequireDualStack, ports: [{port: 53, protocol: UDP}]}
        status: {loadBalancer: {ingress: [{ip: {{Address4}} }]} }
        ---
        apiVersion: v1
        kind: Service
        metadata: {name: pending, namespace: default}
        spec: {type: LoadBalancer, ports: [{port: 80}]}
        ---
        {{Slice(4, $"{pod.Address}")}}
        ---
        {{Slice(6, $"{pod.AddressV6}")}}
        """;

    private static string Slice(int family, string address) => $$"""
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: shop-{{family}}, namespace: default, labels: {kubernetes.io/service-name: shop} }
        addressType: IPv{{family}}
        endpoints: [{addresses: ["{{address}}"]}]
        ports: [{name: http, port: {{HostServiceLab.PodPort}} }]
        """;
}
