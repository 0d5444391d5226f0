using Fabric.Encryption;
using Fabric.Lab;
using Fabric.Messages;
using static Fabric.EndToEnd.EncryptedNodes;
using static Fabric.EndToEnd.RackLab;

namespace Fabric.EndToEnd;

public sealed class StrictEncryptionLab() : RackLab([("encryption", "wireguard"), ("encryption-strict", "on"), .. Options])
{
    protected override string? Missing => base.Missing ?? EncryptedNodes.Missing;
}

/// <summary>A dual-stack cluster in strict mode, while its parts fail and a node joins, reboots and is removed.</summary>
[Trait("Feature", "encryption")]
[Trait("Tier", "all")]
public sealed class EncryptionFaultTests(StrictEncryptionLab lab) : IClassFixture<StrictEncryptionLab>
{
    private Pod Own => lab.Pods[0];

    [SkippableFact]
    public Task No_fault_lets_plaintext_onto_the_underlay() => lab.TestAsync(async () =>
    {
        await AwaitModeAsync(lab.Nodes, EncryptionMode.Strict);
        var since = DateTimeOffset.UtcNow;
        using var traffic = await MarkedTraffic.StartAsync(lab);

        await RestartVswitchdAsync(lab.Second);
        await traffic.MustKeepConnectionsAsync();
        traffic.MustHaveLeakedNothing();

        await JoinRebootAndRemoveANodeAsync();
        traffic.MustHaveLeakedNothing();

        await MustReportDeletedRulesAsync(since);
        traffic.MustHaveLeakedNothing();
    });

    private async Task RestartVswitchdAsync(EndToEndNode node)
    {
        node.Ovs.KillVswitchd();
        // The new ovs-vswitchd does this too, but for too short a time to be sure that a ping meets the closed port.
        node.Namespace.Ip("link", "delete", "vxlan_sys_4789");
        MarkedTraffic.Ping(Own.Namespace, lab.Pods[1].Address);
        node.Ovs.StartVswitchd();
        await node.WaitUntilReadyAsync();
        LabWait.Until(() => Own.Pings(lab.Pods[1].Address), "forwarding is back", Long);
    }

    private async Task JoinRebootAndRemoveANodeAsync()
    {
        using var node = lab.NewNode();
        SetMode(node, EncryptionMode.Strict);
        await StartAndTalkAsync(node);
        var key = (await NodeAdmin.MeshAsync(node)).Encryption!.Keys[0];

        Reboot(node);
        await StartAndTalkAsync(node);
        Assert.Equal(key, Assert.Single((await NodeAdmin.MeshAsync(node)).Encryption!.Keys));

        node.Agent!.Kill();
        await NodeAdmin.MustOperateAsync(lab.First, $"{AdminPaths.RemoveNode}?node={node.Lab.Name}&force=true");
        foreach (var other in lab.Nodes)
            LabWait.Until(() => !other.Namespace.Run("wg", "show", "all", "peers").Contains($"{key}", StringComparison.Ordinal), "the key is refused", Long);
    }

    private async Task StartAndTalkAsync(EndToEndNode node)
    {
        await node.StartAsync();
        using var pod = await node.AddPodAsync(ipv6: true);
        foreach (var address in (string[])[Own.Address, Own.AddressV6])
        {
            MarkedTraffic.Ping(pod.Namespace, address);
            LabWait.Until(() => pod.Pings(address), "the new node's pod reaches the others", Long);
        }
        AwaitMtu(pod, DualStackMtu);
    }

    /// <summary>The rules are deleted behind the agent's back, which must be the only gap among the three nodes.</summary>
    private async Task MustReportDeletedRulesAsync(DateTimeOffset since)
    {
        lab.Third.Namespace.Run("nft", "delete", "table", "inet", "fabric-encryption");
        await lab.Third.WaitForEventAsync<EncryptionInterrupted>(_ => true, "the interruption is journalled", Long);
        var until = (await lab.Third.EventsAsync())[^1].Envelope.Hlc.Time;
        // A journal's file proves nothing after its last event.
        await Task.WhenAll(lab.Nodes.Take(2).Select(node => node.CrashAndRestartAsync()));

        var report = await ReportAsync(lab.Nodes, since, until);

        var spans = report.MustEndWith(1).Json["spans"]!.AsArray().ToLookup(span => $"{span!["node"]} {span["peer"]}");
        Assert.Equal("refused", $"{Assert.Single(spans["node1 node2"])!["protection"]}");
        Assert.Equal("on node3 the nftables rules of strict mode were missing, and only the routes and the bridge refused plaintext",
            $"{Assert.Single(spans["node1 node3"], span => span!["reason"] is not null)!["reason"]}");
        Assert.Contains(spans["node1 node4"], span => $"{span!["reason"]}" == "the journal of node4 is missing");
    }
}
