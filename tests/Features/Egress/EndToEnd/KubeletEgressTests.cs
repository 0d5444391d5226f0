using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The guide's example on a cluster with real kubelets, where the agents have only the rights of the shipped manifest.</summary>
[Collection(nameof(GuideLab))]
[Trait("Feature", "egress")]
[Trait("Tier", "all")]
public sealed class KubeletEgressTests(GuideLab lab)
{
    private const int Port = 8080;

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task The_pods_of_a_namespace_get_an_egress_IP() => lab.TestAsync(async () =>
    {
        lab.Manual.Run("guides/egress-ips.md", "Give a namespace an egress IP");

        using var outside = LabTraffic.Serve(lab.Underlay.Namespace, Port, "outside");
        foreach (var pod in await lab.RunningAsync("worker-", 2))
        {
            await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(pod.Network!, ServiceLab.Outside, Port) == "outside 192.0.2.100",
                $"the server sees the egress IP for {pod.Name}", Long);
        }
        lab.MustLackNoRight();
    });
}
