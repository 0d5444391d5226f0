using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class ImageLab() : EndToEndLab(0)
{
    protected override string? Missing => base.Missing ?? LabContainerd.Missing
        ?? MissingImage;

    /// <summary>The reason to skip a test that needs the image, or null.</summary>
    public static string? MissingImage => File.Exists(Shipped.AgentImage) ? null : "out/fabric-image.tar is not there (make image builds it)";
}

/// <summary>The image, run by containerd as k8s/fabric.yaml says: with its capabilities, mounts, environment and options.</summary>
[Trait("Tier", "all")]
public sealed class ImageTests(ImageLab lab) : IClassFixture<ImageLab>
{
    /// <summary>What containerd puts before an image's name where that has none.</summary>
    internal const string Registry = "docker.io/library/";

    /// <summary>The same image as another version: its name is all that a DaemonSet looks at.</summary>
    internal const string NextImage = Registry + "fabric:next";

    private const string Nobody = "65534:65534";

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    [SkippableFact]
    public Task With_no_more_than_the_manifest_gives_it_the_agent_attaches_pods_and_is_replaced_under_traffic() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        var host = new HostFolders(node);
        using var runtime = LabContainerd.Start(node.Lab, host.CniBin, host.CniConf);
        var manifest = Manifest.Read();
        runtime.Import(Shipped.AgentImage, manifest.Image);
        File.WriteAllText(Path.Combine(host.Of("config", null), "fabric.yaml"), manifest.Options);
        host.DescribeRuntime();
        var containers = manifest.ContainersOf("fabric-node", host.Of);
        var agent = containers[1] with
        {
            // There is no cluster here, and no kernel datapath.
            Args = ["--node-name", node.Lab.Name, "--cluster-store", "sqlite:/var/lib/fabric/cluster.db", "--pod-cidr-source", "fabric",
                "--datapath-type", node.Ovs.Datapath.Type, "--underlay-address", node.Lab.Address.ToString()],
        };
        // As where Open vSwitch has a user of its own.
        LabCommand.Run("chown", Nobody, Path.Combine(node.Ovs.RunFolder, "db.sock"));
        var sandbox = await runtime.RunPodAsync("fabric-system", "fabric-node", "fabric-node", hostNetwork: true);
        await runtime.RunToEndAsync(sandbox, containers[0]);
        Assert.Contains($"plugins in {host.CniBin}", runtime.LogOf(sandbox, containers[0]), StringComparison.Ordinal);
        var id = await runtime.StartContainerAsync(sandbox, agent);
        try
        {
            await ReadyAsync(node);
            using var pod = await node.AddPodAsync();
            Assert.True(pod.Pings("10.244.0.1"));
            Assert.True(File.Exists(Path.Combine(host.CniBin, "fabric-cni")), "it has put its binary on the host");
            await LabWait.UntilAsync(async () => (await runtime.NetworkAsync()).IsReady, "containerd sees the network");
            Assert.Contains("members", runtime.Exec(id, "/usr/bin/fabric", "--help"), StringComparison.Ordinal);

            runtime.Tag(Registry + manifest.Image, NextImage);
            using var neighbour = await node.AddPodAsync();
            using var ping = RunningPing.Start(pod.Namespace, neighbour.Address, "0.01");
            foreach (var image in (string[])[NextImage, manifest.Image])
            {
                Assert.Equal(0, await runtime.StopContainerAsync(id, Grace));
                id = await runtime.StartContainerAsync(sandbox, agent with { Image = image });
                await ReadyAsync(node);
            }
            await ping.MustHaveLostNothingAsync();
            (await pod.DelAsync()).MustSucceed();
            (await neighbour.DelAsync()).MustSucceed();
            Assert.Equal(0, await runtime.StopContainerAsync(id, Grace));
            await UninstallAsync(runtime, sandbox, node, host);
        }
        catch (Exception e)
        {
            throw new EndToEndException($"{e.Message}\n{runtime.LogOf(sandbox, agent)}", e);
        }
    });

    /// <summary>As k8s/uninstall.yaml says: its pod stays, and its log says what became of each thing.</summary>
    private static async Task UninstallAsync(LabContainerd runtime, LabSandbox sandbox, EndToEndNode node, HostFolders host)
    {
        var containers = Manifest.Read("uninstall.yaml").ContainersOf("fabric-uninstall", host.Of);
        var uninstall = containers[1] with
        {
            // There is no cluster here.
            Args = [.. containers[1].Args.Where(a => !a.StartsWith("--kubernetes", StringComparison.Ordinal))],
            Mounts = [.. containers[1].Mounts, (node.Ovs.RunFolder, "/run/openvswitch", false), (host.Of("run", "/run/fabric"), "/run/fabric", false)],
        };
        await runtime.RunToEndAsync(sandbox, containers[0]);
        var id = await runtime.StartContainerAsync(sandbox, uninstall);
        string Log() => runtime.LogOf(sandbox, uninstall);
        try
        {
            LabWait.Until(() => Log().Contains("nothing of Fabric is left on this node", StringComparison.Ordinal), "it is done");
        }
        catch (LabException e)
        {
            throw new EndToEndException(Log(), e);
        }
        LabWait.Until(() => node.Namespace.Run("curl", "-s", "http://127.0.0.1:9440/uninstalled").Contains("nothing of Fabric is left", StringComparison.Ordinal),
            "the readiness probe is told");
        Assert.Contains("/fabric-cni removed", Log(), StringComparison.Ordinal);
        Assert.False(File.Exists($"{host.CniBin}/fabric-cni"), "the plugin is gone");
        Assert.Empty(Directory.GetFiles(host.CniConf));
        Assert.False(Directory.Exists(host.Root + "/var/lib/fabric"), "the state directory is gone");
        Assert.DoesNotContain(EndToEndNode.BridgeName, node.Ovs.Vsctl("list-br"), StringComparison.Ordinal);
        // It has stayed until it was told to end.
        Assert.Equal(0, await runtime.StopContainerAsync(id, Grace));
    }

    private static Task ReadyAsync(EndToEndNode node) => LabWait.UntilAsync(
        async () => File.Exists(node.CniSocket) && (await node.Call("STATUS").RunAsync()).Succeeded, "the agent is ready", TimeSpan.FromSeconds(60));
}
