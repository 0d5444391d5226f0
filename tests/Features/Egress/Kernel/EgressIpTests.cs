namespace Fabric.Kernel;

/// <summary>Egress IPs, on a node with Fabric's own proxy and on one with kube-proxy.</summary>
[Collection(nameof(KernelLab))]
[Trait("Feature", "egress")]
public sealed class EgressIpTests(KernelLab lab)
{
    [SkippableFact]
    [Trait("Debian", "quick")]
    public Task Selected_pods_of_both_nodes_leave_under_the_egress_IPs() => lab.RunAsync(async () =>
    {
        const string V4 = "10.90.0.199", V6 = "fd00:90::199";
        await using var egress = await lab.Api.CreateAsync($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: servers}
            spec: {namespaceSelector: {}, podSelector: {matchLabels: {app: server} }, addresses: [{{V4}}, '{{V6}}']}
            """);

        foreach (var v6 in (bool[])[false, true])
        {
            foreach (var node in lab.Nodes)
            {
                await Expect.AnswerAsync($"outside {(v6 ? V6 : V4)}", lab.ServerOn(node).Namespace, Addresses.Outside(v6), KernelLab.Port);
                await Expect.AnswerAsync($"outside {node.Ip(v6)}", lab.ClientOn(node).Namespace, Addresses.Outside(v6), KernelLab.Port);
            }
        }
        var flows = (await TrafficMix.RecordsAsync(lab.Nodes)).Select(record => record.Flow).Where(flow => flow.OutboundSource is not null);
        Assert.Equal([$"app=server {V4}", $"app=server {V6}"], flows.Select(flow => $"{flow.Source.Labels} {flow.OutboundSource}").Distinct().Order(StringComparer.Ordinal));
    });
}
