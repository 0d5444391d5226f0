using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class DualStackServicePoolLab() : PoolLab("10.96.0.0/12,fd00:10:96::/112");

/// <summary>A pool's pods, which kube-proxy would take for external clients, at Services with <c>externalTrafficPolicy: Local</c>.</summary>
[Trait("Feature", "ip-pools")]
public sealed class LocalServiceTests(DualStackServicePoolLab lab) : IClassFixture<DualStackServicePoolLab>
{
    [SkippableFact]
    [Trait("Tier", "all")]
    [Trait("Datapath", "both")]
    public Task At_its_own_nodes_node_port_a_pools_pod_reaches_an_endpoint_on_another_node() => lab.TestAsync(async () =>
    {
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
        foreach (var (isV6, node, family) in new[] { (false, $"{lab.First.Lab.Address}", "IPv4"), (true, NodeV6, "IPv6") })
        {
            lab.Server.Apply($$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: local-{{family.ToLowerInvariant()}}, namespace: default, labels: {kubernetes.io/service-name: local} }
                addressType: {{family}}
                endpoints: [{addresses: ['{{db.AddressOf(isV6)}}'], nodeName: {{lab.Second.Lab.Name}} }]
                ports: [{name: tcp, port: {{RackLab.ServerPort}} }, {name: udp, protocol: UDP, port: {{RackLab.ServerPort}} }]
                """);

            var answer = $"db-5 {web.AddressOf(isV6)}";
            await RackLab.AwaitAnswerAsync(web.Sandbox.Namespace, node, 30_045, answer);
            await LabWait.UntilAsync(async () => await LabTraffic.AskDatagramAsync(web.Sandbox.Namespace, node, 30_045, bytes: 4_300) == answer,
                "the node port answers a large datagram", RackLab.Long);
        }
    });
}
