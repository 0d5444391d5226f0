using Fabric.Encryption;
using Fabric.Lab;
using static Fabric.EndToEnd.EncryptedNodes;

namespace Fabric.EndToEnd;

public sealed class EncryptedImageLab : EndToEndLab
{
    public EncryptedImageLab() : base(1, [("lease-duration", "60s"), .. EncryptedNodes.Options]) => HasIpv6Underlay = true;

    protected override string? Missing => base.Missing ?? EncryptedNodes.Missing ?? ImageLab.MissingImage ?? LabContainerd.Missing;

    /// <summary>New devices inherit this, so the agent must write their settings, although a container's /proc/sys is read-only.</summary>
    protected override void Prepare(EndToEndNode node) => node.Namespace.Run("sysctl", "-qw", "net.ipv4.conf.default.rp_filter=1");
}

/// <summary>Encryption by the image's agent, which has no more privileges than k8s/fabric.yaml gives it.</summary>
[Trait("Feature", "encryption")]
[Trait("Tier", "all")]
public sealed class EncryptedImageTests(EncryptedImageLab lab) : IClassFixture<EncryptedImageLab>
{
    private static readonly string[] s_plain = ["--lease-duration", "60s", "--remoting-address", "off"];

    private static readonly string[] s_strict = [.. s_plain, "--encryption", "wireguard", "--encryption-strict", "on", "--encryption-strict-delay", "8s"];

    [SkippableFact]
    public Task A_new_container_switches_it_on_for_running_pods_and_the_next_keeps_the_key() => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        using var agent = new AgentContainer(node);
        await agent.TestAsync(async () =>
        {
            await agent.StartAsync(agent.Image, s_plain);
            using Pod own = await node.AddPodAsync(), other = await lab.First.AddPodAsync();
            LabWait.Until(() => own.Pings(other.Address), "the pods talk", EncryptedNodes.Timeout);
            using (var traffic = await MarkedTraffic.StartAsync(lab.Underlay, own, (other, other.Address)))
            {
                await agent.StartAsync(agent.Image, s_strict);
                await RollOutAsync(lab.Nodes, EncryptionMode.Strict);
                await AwaitModeAsync([node, lab.First], EncryptionMode.Strict);
                AwaitMtu(own, DualStackMtu);
                await traffic.MustHaveLostNothingAsync();
                Assert.True(traffic.IsMarkerSeen);
            }

            var key = node.Namespace.Run("wg", "show", "fabric-wg3", "public-key").Trim();
            using (var traffic = await MarkedTraffic.StartAsync(lab.Underlay, own, (other, other.Address)))
            {
                await agent.StartAsync(agent.Image, s_strict);
                Assert.Contains($"encryption: strict, public key {key}\n", agent.Fabric("mesh"), StringComparison.Ordinal);
                own.MustPing(other.Address, packetBytes: DualStackMtu);
                await traffic.MustHaveLostNothingAsync();
                traffic.MustHaveLeakedNothing();
            }

            (await own.DelAsync()).MustSucceed();
            await agent.UninstallAsync();
            MustHaveNoRemains(node);
        });
    });
}
