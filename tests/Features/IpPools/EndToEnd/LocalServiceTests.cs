using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class DualStackServicePoolLab() : PoolLab("10.96.0.0/12,fd00:10:96::/112");

/// <summary>A pool's pods as clients of kube-proxy's Services with <c>externalTrafficPolicy: Local</c>.</summary>
[Trait("Feature", "ip-pools")]
public sealed class LocalServiceTests(DualStackServicePoolLab lab) : IClassFixture<DualStackServicePoolLab>
{
    [SkippableTheory]
    [InlineData(KubeProxyMode.Nftables)]
    [InlineData(KubeProxyMode.IptablesNft)]
    [Trait("Tier", "all")]
    [Trait("Datapath", "both")]
    public Task Kube_proxy_serves_a_pools_pod_at_a_node_port_with_the_policy_Local(KubeProxyMode mode) => lab.TestAsync(async () =>
    {
        Skip.If(LabKubeProxy.Missing(mode) is not null, LabKubeProxy.Missing(mode));
        await using var web = await PoolPod.StartAsync(lab, lab.First, "web-5");
        await using var db = await PoolPod.StartAsync(lab, lab.Second, "db-5");
        lab.Server.Apply("""
            {apiVersion: v1, kind: Service, metadata: {name: local, namespace: default},
             spec: {type: NodePort, clusterIP: 10.96.0.45, clusterIPs: [10.96.0.45, 'fd00:10:96::45'], ipFamilyPolicy: RequireDualStack,
                    externalTrafficPolicy: Local,
                    ports: [{name: tcp, port: 80, nodePort: 30045}, {name: udp, protocol: UDP, port: 80, nodePort: 30045}]}}
            """);
        // The lab's underlay has no IPv6 address.
        const string NodeV6 = "fd00:77::1";
        lab.First.Lab.Namespace.Ip("address", "replace", $"{NodeV6}/128", "dev", "lo");
        using var proxy = new LabKubeProxy(lab.First.Lab, mode) { NodeAddressV6 = NodeV6 };
        foreach (var (isV6, node, clusterIp) in new[] { (false, $"{lab.First.Lab.Address}", "10.96.0.45"), (true, NodeV6, "fd00:10:96::45") })
        {
            var endpoint = new KubeProxyEndpoint(db.AddressOf(isV6), RackLab.ServerPort, lab.Second.Lab.Name);
            var tcp = new KubeProxyService("default/local:tcp", clusterIp, 80, endpoint) { NodePort = 30_045, IsExternalLocal = true };
            proxy.Program([tcp, tcp with { Name = "default/local:udp", Protocol = "udp" }]);

            var answer = $"db-5 {web.AddressOf(isV6)}";
            await RackLab.AwaitAnswerAsync(web.Sandbox.Namespace, node, 30_045, answer);
            await LabWait.UntilAsync(async () => await LabTraffic.AskDatagramAsync(web.Sandbox.Namespace, node, 30_045, bytes: 4_300) == answer,
                "the node port answers a large datagram", RackLab.Long);
        }
    });
}
