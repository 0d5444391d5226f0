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

    [SkippableFact]
    public Task With_no_more_than_the_manifest_gives_it_the_agent_attaches_pods_and_is_replaced_under_traffic() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        using var agent = new AgentContainer(node);
        var host = agent.Host;
        // As where Open vSwitch has a user of its own.
        LabCommand.Run("chown", Nobody, Path.Combine(node.Ovs.RunFolder, "db.sock"));
        await agent.TestAsync(async () =>
        {
            Assert.Contains($"plugins in {host.CniBin}", agent.InitLog, StringComparison.Ordinal);
            await agent.StartAsync(agent.Image);
            using var pod = await node.AddPodAsync();
            pod.MustPing("10.244.0.1");
            Assert.True(File.Exists(Path.Combine(host.CniBin, "fabric-cni")), "it has put its binary on the host");
            await LabWait.UntilAsync(async () => (await agent.Runtime.NetworkAsync()).IsReady, "containerd sees the network");
            Assert.Contains("members", agent.Fabric("--help"), StringComparison.Ordinal);

            agent.Runtime.Tag(Registry + agent.Image, NextImage);
            using var neighbour = await node.AddPodAsync();
            using var ping = RunningPing.Start(pod.Namespace, neighbour.Address, "0.01");
            await agent.StartAsync(NextImage);
            await agent.StartAsync(agent.Image);
            await ping.MustHaveLostNothingAsync();
            (await pod.DelAsync()).MustSucceed();
            (await neighbour.DelAsync()).MustSucceed();

            Assert.Contains("/fabric-cni removed", await agent.UninstallAsync(), StringComparison.Ordinal);
            Assert.False(File.Exists($"{host.CniBin}/fabric-cni"), "the plugin is gone");
            Assert.Empty(Directory.GetFiles(host.CniConf));
            Assert.False(Directory.Exists(host.Root + "/var/lib/fabric"), "the state directory is gone");
            Assert.DoesNotContain(EndToEndNode.BridgeName, node.Ovs.Vsctl("list-br"), StringComparison.Ordinal);
        });
    });
}
