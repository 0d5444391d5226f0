using Fabric.Encryption;
using Fabric.Lab;
using static Fabric.EndToEnd.EncryptedNodes;

namespace Fabric.EndToEnd;

public sealed class OtherProgramsLab() : EndToEndLab(2, [("lease-duration", "60s"), ("encryption", "wireguard"), ("encryption-strict", "off"), .. Options])
{
    protected override string? Missing => base.Missing ?? EncryptedNodes.Missing;
}

/// <summary>Encryption while other programs change the host's routing and firewall, and while a copy of a node starts.</summary>
[Trait("Feature", "encryption")]
[Trait("Tier", "all")]
public sealed class OtherProgramsTests(OtherProgramsLab lab) : IClassFixture<OtherProgramsLab>
{
    [SkippableFact]
    public Task Nothing_that_another_program_does_lets_plaintext_pass() => lab.TestAsync(async () =>
    {
        await AwaitModeAsync(lab.Nodes, EncryptionMode.On);
        using Pod one = await lab.First.AddPodAsync(), other = await lab.Second.AddPodAsync();
        LabWait.Until(() => one.Pings(other.Address), "the pods talk", EncryptedNodes.Timeout);

        await AddRoutingRulesAsync(one, other);
        await StartACloneAsync();
        await RollOutAsync(lab.Nodes, EncryptionMode.Strict);
        await AwaitModeAsync(lab.Nodes, EncryptionMode.Strict);
        await FlushNftablesAsync(one, other);
    });

    private async Task AddRoutingRulesAsync(Pod one, Pod other)
    {
        using var traffic = await MarkedTraffic.StartAsync(lab.Underlay, one, (other, other.Address));

        lab.First.Namespace.Ip("rule", "add", "table", "main", "suppress_prefixlength", "0");
        LabWait.Until(() => lab.First.Namespace.Ip("rule", "list", "priority", "6411").Length > 0, "the agent's rule is first again", EncryptedNodes.Timeout);
        await traffic.MustKeepConnectionsAsync();

        // No rule can come before this one.
        lab.First.Namespace.Ip("rule", "add", "priority", "0", "table", "main");
        await AwaitConditionAsync(lab.First, $"pod traffic to node {lab.Second.Lab.Name} is dropped, because its route bypasses WireGuard");
        await lab.First.CrashAndRestartAsync();
        MarkedTraffic.Ping(one.Namespace, other.Address);
        await AwaitMeshAsync(lab.First, "shows the drop", mesh => mesh.Peers is [{ Encryption.Protection: PeerProtection.Dropped }]);

        lab.First.Namespace.Run("sh", "-ec", "ip rule delete priority 0 table main; ip rule delete priority 6412");
        await AwaitModeAsync(lab.Nodes, EncryptionMode.On);
        one.MustPing(other.Address);
        traffic.MustHaveLeakedNothing();
    }

    private async Task StartACloneAsync()
    {
        using var clone = lab.NewNode();
        lab.Second.Agent!.Pause();
        LabCommand.Run("cp", "-aT", lab.Second.Options["state-dir"], clone.Options["state-dir"]);
        lab.Second.Agent.Resume();
        var key = (await NodeAdmin.MeshAsync(lab.Second)).Encryption!.Keys[0];

        clone.Launch();

        LabWait.Until(() => clone.Log.Contains("Was the state directory copied?", StringComparison.Ordinal), "the clone is refused", EncryptedNodes.Timeout);
        Assert.DoesNotContain($"{key}", clone.Namespace.Run("wg", "show", "all", "public-key"), StringComparison.Ordinal);
        Assert.DoesNotContain($"{clone.Lab.Address}:", lab.First.Namespace.Run("wg", "show", "all", "endpoints"), StringComparison.Ordinal);
    }

    /// <summary>Both agents are paused, and the first node sends plaintext: in a tunnel, and without one.</summary>
    private async Task FlushNftablesAsync(Pod one, Pod other)
    {
        LabWait.Until(() => lab.Second.Flows().Any(flow => flow.Contains("pkt_mark=0/", StringComparison.Ordinal)), "the bridge is strict",
            EncryptedNodes.Timeout);
        one.MustPing(other.Address);
        Assert.All(lab.Nodes, node => node.Agent!.Pause());
        try
        {
            await MustRefusePlaintextAsync(one, other);
        }
        finally
        {
            Assert.All(lab.Nodes, node => node.Agent!.Resume());
        }
        LabWait.Until(() => one.Pings(other.Address), "the agents repair their rules", EncryptedNodes.Timeout);
        await lab.First.WaitForEventAsync<EncryptionInterrupted>(e => e.Finding.EndsWith("so plaintext could leave", StringComparison.Ordinal),
            "the gap is journalled", EncryptedNodes.Timeout);
    }

    private async Task MustRefusePlaintextAsync(Pod one, Pod other)
    {
        Assert.All(lab.Nodes, node => node.Namespace.Run("nft", "flush", "ruleset"));
        lab.First.Namespace.Ip("rule", "delete", "priority", "6413");
        using var underlay = await PacketCapture.StartAsync(lab.Underlay.Namespace, LabUnderlay.Device, bytes: 200);
        var before = EchoRequests();

        MarkedTraffic.Ping(one.Namespace, other.Address);
        lab.First.Namespace.Run("sh", "-c", $"""
            ip route add {other.Address} via {lab.Second.Lab.Address}; ip address add {one.Address}/32 dev lo
            ping -n -c 3 -i 0.2 -W 1 -I {one.Address} {other.Address}
            ip route delete {other.Address}; ip address delete {one.Address}/32 dev lo
            """);

        LabWait.Until(() => underlay.Count("udp port 4789").Packets > 0 && underlay.Count($"icmp and dst {other.Address}").Packets > 0,
            "plaintext has arrived");
        Assert.Equal(before, EchoRequests());

        string EchoRequests() => other.Namespace.Run("sh", "-c", "nstat -asz IcmpInEchos | awk '/Icmp/ { print $2 }'");
    }
}
