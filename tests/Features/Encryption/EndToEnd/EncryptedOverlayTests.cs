using Fabric.Encryption;
using Fabric.Lab;
using static Fabric.EndToEnd.EncryptedNodes;

namespace Fabric.EndToEnd;

/// <summary>The other overlays and the other IP family, on nodes with a second NIC and strict reverse path filtering.</summary>
[Trait("Feature", "encryption")]
[Trait("Tier", "all")]
public sealed class EncryptedOverlayTests
{
    [SkippableTheory]
    [InlineData("geneve", true, 1338)]
    [InlineData("gre", false, 1398)]
    public Task Running_connections_are_encrypted_once_a_blocked_port_is_opened(string overlay, bool isV6, int mtu) =>
        RunAsync(new TwoNicLab(("overlay", overlay)) { HasIpv6Underlay = isV6 }, lab => SwitchOnAsync(lab, mtu));

    [SkippableFact]
    public Task Each_alert_of_encryption_fires_on_its_fault() => RunAsync(new TwoNicLab(("metrics-address", $":{LabPrometheus.MetricsPort}"),
        ("encryption", "wireguard"), ("encryption-strict", "on")), async lab =>
    {
        using var prometheus = new LabPrometheus(lab.Nodes);
        var fired = new SortedSet<string>(StringComparer.Ordinal);
        LabWait.Until(() => prometheus.Query("fabric_encryption_healthy == 1").Count == 2 && !Firing().Any(), "all is quiet", EncryptedNodes.Timeout);

        // A running agent may restore the rules before the packet is sent.
        lab.Second.Agent!.Pause();
        lab.Second.Namespace.Run("bash", "-c", $"ip rule delete priority 6413; nft delete table inet fabric-encryption; echo >/dev/udp/{lab.First.Lab.Address}/4789");
        lab.Second.Agent.Resume();
        MustFire("FabricEncryptionInterrupted", "FabricPlaintextRefused");
        using (Pod one = await lab.First.AddPodAsync(), other = await lab.Second.AddPodAsync())
        using (RunningPing.Start(one.Namespace, other.Address, "0.2"))
        {
            AddFirewall(lab.Second, "input", "iifname != eth0 udp dport 4789 reject");
            MustFire("FabricWireGuardBlockedByFirewall");
            RemoveFirewall(lab.Second);
            LabWait.Until(() => prometheus.Query("fabric_encryption_healthy == 1").Count == 2, "the fault ends", EncryptedNodes.Timeout);
        }
        BlockWireGuard(lab.Second);
        await NodeAdmin.MustOperateAsync(lab.First, $"{EncryptionFeature.RotatePath}?node={lab.First.Lab.Name}");
        MustFire("FabricWireGuardHandshakesFail", "FabricEncryptionIncomplete");

        Assert.Equal(LabPrometheus.AlertsOf("fabric-encryption"), fired);

        IEnumerable<string> Firing() => prometheus.Firing().Intersect(LabPrometheus.AlertsOf("fabric-encryption"));

        void MustFire(params string[] alerts)
        {
            LabWait.Until(() => !alerts.Except(Firing()).Any(), $"{string.Join(" and ", alerts)} fire", EncryptedNodes.Timeout);
            fired.UnionWith(alerts);
        }
    });

    [SkippableFact]
    public Task A_new_strict_cluster_reports_no_gap_and_uninstalls_without_remains() =>
        RunAsync(new TwoNicLab(("encryption", "wireguard"), ("encryption-strict", "on"), ("remoting-address", "")) { HasIpv6Underlay = true }, async lab =>
    {
        await AwaitModeAsync(lab.Nodes, EncryptionMode.Strict);
        await LabWait.UntilAsync(async () => (await FabricTool.RunAsync(lab.First, "status", "--node", lab.Second.Lab.Name)).ExitCode == 0,
            "the agents reach each other", EncryptedNodes.Timeout);

        var report = await FabricTool.RunAsync(lab.First, "encryption", "report");
        Assert.Contains("1 of 1 pairs refused plaintext all the time", report.MustEndWith(0).Stdout, StringComparison.Ordinal);

        lab.Second.Agent!.Terminate();
        UninstallTests.Uninstall(lab.Second);
        MustHaveNoRemains(lab.Second);
        Assert.False(Directory.Exists(lab.Second.Options["state-dir"]));
    });

    private static async Task RunAsync(TwoNicLab lab, Func<TwoNicLab, Task> test)
    {
        try
        {
            await lab.InitializeAsync();
            await lab.TestAsync(() => test(lab));
        }
        finally
        {
            await lab.DisposeAsync();
        }
    }

    private static void BlockWireGuard(EndToEndNode node) => AddFirewall(node, "prerouting", "udp dport 61820-61823 drop");

    private static void AddFirewall(EndToEndNode node, string hook, string rule) =>
        node.Namespace.Run("nft", $"table inet fab-t {{ chain wall {{ type filter hook {hook} priority 0; {rule}; }}; }}");

    private static void RemoveFirewall(EndToEndNode node) => node.Namespace.Run("nft", "delete table inet fab-t");

    private static async Task SwitchOnAsync(TwoNicLab lab, int mtu)
    {
        using Pod one = await lab.First.AddPodAsync(), other = await lab.Second.AddPodAsync();
        LabWait.Until(() => one.Pings(other.Address), "the pods talk", EncryptedNodes.Timeout);
        using var running = await MarkedTraffic.StartAsync(lab.Underlay, one, (other, other.Address));
        BlockWireGuard(lab.Second);

        await RollOutAsync(lab.Nodes, EncryptionMode.On);
        await AwaitConditionAsync(lab.First, $"handshakes with node {lab.Second.Lab.Name} fail");
        RemoveFirewall(lab.Second);
        await AwaitModeAsync(lab.Nodes, EncryptionMode.On);

        using var encrypted = await MarkedTraffic.StartAsync(lab.Underlay, one, (other, other.Address));
        Assert.All([one, other], pod => AwaitMtu(pod, mtu));
        one.MustPing(other.Address, packetBytes: mtu);
        MarkedTraffic.Ping(other.Namespace, one.Address);
        await running.MustKeepConnectionsAsync();
        await encrypted.MustHaveLostNothingAsync();
        encrypted.MustHaveLeakedNothing();
        Assert.Equal(0, encrypted.Capture.Count("ip[6:2] & 0x3fff != 0 or ip6[6] == 44").Packets);
        Assert.True(running.IsMarkerSeen);

        await MustReportAReversePathFilterAsync(lab.Second, one, other);
    }

    /// <summary>The filter of firewalld, which is on by default for IPv6.</summary>
    /// <remarks>Newer kernels look the path up with the packet's protocol. For GRE, which has no port, that finds WireGuard, and nothing is dropped.</remarks>
    private static async Task MustReportAReversePathFilterAsync(EndToEndNode node, Pod from, Pod to)
    {
        const string Remedy = "exempt fabric-wg* from its reverse path filter";
        AddFirewall(node, "prerouting", "fib saddr . mark . iif oif missing iifname \"fabric-wg*\" counter drop");
        LabWait.Until(() => from.Pings(to.Address) || HasDropped(), "the filter has seen a packet", EncryptedNodes.Timeout);
        if (!HasDropped())
        {
            Assert.Equal("gre", node.Options["overlay"]);
            Assert.DoesNotContain((await NodeAdmin.StatusAsync(node)).Conditions, condition => condition.Contains(Remedy, StringComparison.Ordinal));
            // What the filter does with the other overlays, and on older kernels.
            AddFirewall(node, "prerouting", "iifname \"fabric-wg*\" drop");
        }
        await AwaitConditionAsync(node, Remedy);
        Assert.False(from.Pings(to.Address));

        bool HasDropped() => !node.Namespace.Run("nft", "list table inet fab-t").Contains("counter packets 0 ", StringComparison.Ordinal);
    }

    /// <summary>The default route leads through a NIC that reaches no other node.</summary>
    private sealed class TwoNicLab(params (string, string)[] options) : EndToEndLab(2, [("lease-duration", "60s"), .. Options, .. options])
    {
        protected override string? Missing => base.Missing ?? EncryptedNodes.Missing;

        protected override void Prepare(EndToEndNode node) => node.Namespace.Run("sh", "-ec", $"""
            sysctl -qw net.ipv4.conf.default.rp_filter=1
            ip link add fabt-other type veth peer name fabt-void
            ip address add 192.0.2.{node.Lab.Index}/24 dev fabt-other
            ip link set fabt-other up
            ip link set fabt-void up
            ip route add default via 192.0.2.254
            """);
    }
}
