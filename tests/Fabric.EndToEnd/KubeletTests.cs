using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>k8s/fabric.yaml on a cluster with real kubelets.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed class KubeletTests(KubeletLab lab) : IClassFixture<KubeletLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task Applied_as_documented_it_makes_nodes_ready_whose_pods_reach_each_other() => lab.TestAsync(async () =>
    {
        lab.Install();
        var pods = await lab.PodsAsync("web");
        pods[0].Network!.MustPing(pods[1].Addresses[0], "the first packet passes");
        pods[1].Network!.MustPing(pods[0].Addresses[0]);
        lab.Cluster.Kubectl("wait", "--for=condition=Ready", "nodenetworks", "--all", "--timeout=90s");
    });

    [SkippableFact]
    public Task An_upgrade_by_the_daemonset_and_the_way_back_lose_no_packet() => lab.TestAsync(async () =>
    {
        lab.Install();
        var pods = await lab.PodsAsync("web");
        var image = Manifest.Read().Image;
        foreach (var kubelet in lab.Kubelets)
            kubelet.Runtime.Tag(ImageTests.Registry + image, ImageTests.NextImage);
        LabWait.Until(() => pods[0].Network!.Pings(pods[1].Addresses[0]), "the pods reach each other");
        using var there = RunningPing.Start(pods[0].Network!, pods[1].Addresses[0], "0.01");
        using var back = RunningPing.Start(pods[1].Network!, pods[0].Addresses[0], "0.01");
        foreach (var next in (string[])[ImageTests.NextImage, image])
        {
            lab.Cluster.Kubectl("set", "image", "--namespace=fabric-system", "daemonset/fabric-node", $"fabric-node={next}");
            lab.WaitForAgents();
        }
        await there.MustHaveLostNothingAsync();
        await back.MustHaveLostNothingAsync();
    });

    [SkippableFact]
    public Task Kubectl_fabric_asks_the_agent_of_a_node_and_fetches_all_journals_for_the_page() => lab.TestAsync(async () =>
    {
        lab.Install();
        await lab.PodsAsync("web");
        var folder = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            var plugin = Path.Combine(folder.FullName, "kubectl-fabric");
            File.CreateSymbolicLink(plugin, Shipped.Tool);
            var node = lab.Cluster.Kubectl("get", "nodes", "-o", "jsonpath={.items[1].metadata.name}");
            var environment = new Dictionary<string, string>
            {
                ["KUBECONFIG"] = lab.Cluster.AdminKubeconfig,
                ["PATH"] = $"{LabKubernetes.Assets}:{Environment.GetEnvironmentVariable("PATH")}",
                ["TMPDIR"] = folder.FullName,
            };
            Assert.Contains("default/web-", LabCommand.Run(plugin, ["--node", node, "ports"], environment), StringComparison.Ordinal);

            using var page = Process.Start(
                new ProcessStartInfo("env", [.. environment.Select(v => $"{v.Key}={v.Value}"), plugin, "ui"]) { RedirectStandardOutput = true })!;
            try
            {
                Assert.StartsWith("http://127.0.0.1:", await page.StandardOutput.ReadLineAsync().WaitAsync(Long), StringComparison.Ordinal);
                LabWait.Until(() => folder.GetFiles("journal.db", SearchOption.AllDirectories).Select(f => f.Directory!.Name).Distinct().Count() == 2,
                    "the page has the journals of both nodes", Long);
            }
            finally
            {
                page.Kill(entireProcessTree: true);
                await page.WaitForExitAsync();
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    });
}
