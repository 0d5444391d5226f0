using Fabric.Encryption;

namespace Fabric.Kernel;

/// <summary>The one end-to-end test of encryption that is short enough for Debian's kernel in the emulator.</summary>
[Trait("Feature", "encryption")]
public sealed class EncryptedPodTests(EncryptedPodTests.StrictLab lab) : IClassFixture<EncryptedPodTests.StrictLab>
{
    [SkippableFact]
    [Trait("Debian", "all")]
    [Trait("Shard", "native")]
    public Task Pods_of_a_strict_cluster_talk_in_both_families_and_the_underlay_sees_no_plaintext() => lab.TestAsync(async () =>
    {
        await EncryptedNodes.AwaitModeAsync(lab.Nodes, EncryptionMode.Strict);
        using Pod one = await lab.First.AddPodAsync(ipv6: true), other = await lab.Second.AddPodAsync(ipv6: true);
        LabWait.Until(() => one.Pings(other.Address) && one.Pings(other.AddressV6), "the pods talk", Expect.Deadline);

        using var traffic = await MarkedTraffic.StartAsync(lab.Underlay, one, (other, other.Address), (other, other.AddressV6));
        MarkedTraffic.Ping(other.Namespace, one.Address);

        await traffic.MustHaveLostNothingAsync();
        traffic.MustHaveLeakedNothing();
    });

    public sealed class StrictLab() : EndToEndLab(2, ("cluster-cidr", "10.244.0.0/16,fd00:244::/48"), ("encryption", "wireguard"), ("encryption-strict", "on"),
        ("lease-duration", "60s"), ("log-level", "information"))
    {
        protected override string? Missing => base.Missing ?? EncryptedNodes.Missing;
    }
}
