using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Egress IPs on a cluster with real kubelets, where the agents have only the rights of the shipped manifest.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class KubeletEgressTests(KubeletServiceLab lab) : IClassFixture<KubeletServiceLab>
{
    private const string Egress = KubeletServiceLab.LastPoolAddress;

    private const int Port = 8080;

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task Pods_of_both_nodes_leave_under_their_egress_address() => lab.TestAsync(async () =>
    {
        var pods = await lab.InstallAsync();
        using var outside = LabTraffic.Serve(lab.Underlay.Namespace, Port, "outside");
        lab.Cluster.Apply($$$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: clients}
            spec: {namespaceSelector: {}, podSelector: {matchLabels: {app: client}}, addresses: [{{{Egress}}}]}
            """);
        lab.Cluster.Kubectl("wait", "--for=condition=Ready", "egressaddress/clients", "--timeout=60s");
        foreach (var client in new[] { pods[1], pods[3] })
        {
            await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(client.Network!, ServiceLab.Outside, Port) == $"outside {Egress}",
                $"{client.Name} leaves under {Egress}", Long);
        }
        lab.MustLackNoRight();
    });
}
