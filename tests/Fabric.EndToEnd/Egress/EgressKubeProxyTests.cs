using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>kube-proxy masquerades too, so its rules must leave egress IPs alone.</summary>
[Trait("Tier", "all")]
public sealed class EgressKubeProxyTests(KubeProxyLab lab) : IClassFixture<KubeProxyLab>
{
    private const string Egress = "10.90.0.101";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task An_egress_IP_works_beside_kube_proxy_in_each_mode_and_after_it() => lab.TestAsync(async () =>
    {
        using var first = await lab.AttachAsync(lab.First, "first", "client");
        using var second = await lab.AttachAsync(lab.Second, "second", "client");
        lab.Server.Apply($$$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [{{{Egress}}}]}
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: clients}
            spec: {namespaceSelector: {}, addresses: [{{{Egress}}}]}
            """);
        foreach (var (mode, rule) in new[] { ("iptables", "KUBE-POSTROUTING"), ("nftables", "table ip kube-proxy") })
        {
            await ServeAsync("off");
            using (lab.StartProxy(lab.First, mode))
            using (lab.StartProxy(lab.Second, mode))
            {
                LabWait.Until(() => lab.Nodes.All(node => node.Namespace.Run("nft", "list", "ruleset").Contains(rule, StringComparison.Ordinal)),
                    $"kube-proxy has written its {mode} rules", Long);
                await LeavesAsync($"kube-proxy with {mode} serves Services");
                await ServeAsync("all");
                await LeavesAsync($"kube-proxy with {mode} and the agents serve Services");
            }
            foreach (var node in lab.Nodes)
                node.Namespace.Run(KubeProxyLab.Program, "--cleanup");
            await LeavesAsync("the agents serve Services");
        }

        async Task ServeAsync(string services)
        {
            foreach (var node in lab.Nodes)
            {
                node.Options["services"] = services;
                await node.CrashAndRestartAsync();
            }
        }

        async Task LeavesAsync(string when)
        {
            foreach (var pod in new[] { first, second })
            {
                await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(pod.Namespace, ServiceLab.Outside, OutsideServerLab.Port) == $"outside {Egress}",
                    $"{when}: the server sees {Egress} for {pod.Address}", Long);
            }
        }
    });
}
