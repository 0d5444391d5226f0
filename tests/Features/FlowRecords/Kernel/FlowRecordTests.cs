using System.Net;
using Fabric.Messages;

namespace Fabric.Kernel;

/// <summary>Flow records from the kernel's conntrack events and counters.</summary>
[Collection(nameof(KernelLab))]
[Trait("Feature", "flow-records")]
public sealed class FlowRecordTests(KernelLab lab)
{
    [SkippableTheory]
    [InlineData(ServiceProxy.Fabric)]
    [InlineData(ServiceProxy.KubeProxy)]
    public Task Records_agree_with_the_traffic_and_with_a_capture(ServiceProxy proxy) => lab.RunAsync(async () =>
    {
        var node = lab.NodeOf(proxy);
        var server = lab.ServerOn(lab.PeerOf(node));
        var service = await lab.ServiceOfAsync(server);
        using var client = await lab.AddPodAsync(node, "observed");
        foreach (var v6 in (bool[])[false, true])
        {
            await Expect.AnswerAsync(KernelLab.ServerName(server.Node), client.Namespace, service.ClusterIp(v6), Service.Port, Protocol.Tcp);
            var flow = (await new TrafficMix(lab.Nodes, client, server, v6).CompareAllowedAsync(
                new IPEndPoint(IPAddress.Parse(service.ClusterIp(v6)), Service.SparePort), Service.SpareTargetPort, hasCounters: true)).Flow;
            Assert.Equal(($"default/{service.Name}", "app=observed", "app=server"), (flow.Service?.Name, flow.Source.Labels, flow.Target.Labels));
        }

        await using var policy = await lab.Api.CreateAsync("""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: closed, namespace: default}
            spec: {podSelector: {matchLabels: {app: server}}}
            """);
        await Expect.DropAsync(client.Namespace, server.Address, KernelLab.Port, Protocol.Tcp);
        var denied = await Task.WhenAll(new[] { false, true }.Select(v6 => new TrafficMix(lab.Nodes, client, server, v6).CompareDeniedAsync()));
        Assert.All(denied, record => Assert.Equal("NetworkPolicy default/closed", record.Flow.Ingress?.Policy));
    });

    [SkippableFact]
    public Task Traffic_through_a_second_NIC_is_recorded_once() => lab.RunAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(lab.First, "two-nics");
        await SecondNicTraffic.CompareAsync(pod);
    });

    [SkippableTheory]
    [MemberData(nameof(Cases.Families), MemberType = typeof(Cases))]
    public Task An_external_client_of_a_node_port_is_recorded_once_under_its_own_address(bool v6) => lab.RunAsync(async () =>
    {
        using var server = await lab.AddPodAsync(lab.Second, "exposed", "exposed");
        var service = await lab.ServiceOfAsync(server);
        await Expect.AnswerAsync("exposed", lab.Outside, lab.First.Ip(v6), service.NodePort, Protocol.Tcp);

        await Expect.EventuallyAsync("one record names client and Service",
            async () => string.Join("; ", (await TrafficMix.RecordsAsync(lab.Nodes)).Where(r => r.Flow.Target.Address == IpAddress.Parse(server.Ip(v6)))
                .Select(r => $"{r.Flow.Source} {r.Flow.Service} {r.Flow.Target.Labels}")),
            records => records == $"{Addresses.Outside(v6)} default/{service.Name} app=exposed");
    });
}
