using System.Text.Json.Nodes;
using Fabric.Encryption;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>What the tests of encryption do to nodes, and ask of them.</summary>
internal static class EncryptedNodes
{
    /// <summary>A node with an IPv6 address reserves 70 bytes for VXLAN, and 92 for WireGuard with its padding.</summary>
    public const int DualStackMtu = 1338;

    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    /// <summary>The simulation covers the default durations.</summary>
    public static (string Name, string Value)[] Options { get; } =
        [("encryption-strict-delay", "8s"), ("wireguard-key-overlap", "15s"), ("log-level", "information")];

    public static string? Missing => LabDatapath.Default.IsKernel ? null : "needs the kernel datapath: make test FEATURE=encryption runs it";

    public static void SetMode(EndToEndNode node, EncryptionMode mode) => (node.Options["encryption"], node.Options["encryption-strict"]) =
        (mode == EncryptionMode.Off ? "off" : "wireguard", mode == EncryptionMode.Strict ? "on" : "off");

    public static async Task RollOutAsync(IEnumerable<EndToEndNode> nodes, EncryptionMode mode)
    {
        foreach (var node in nodes)
        {
            SetMode(node, mode);
            await node.CrashAndRestartAsync();
        }
    }

    /// <summary>Waits until each node has one key, and encrypts to all others.</summary>
    public static async Task AwaitModeAsync(IReadOnlyList<EndToEndNode> nodes, EncryptionMode mode)
    {
        foreach (var node in nodes)
        {
            await AwaitMeshAsync(node, $"encrypts in the mode {mode}", mesh => mesh.Encryption is { Keys.Length: 1 } own && own.Mode == mode
                && mesh.Peers.Count(peer => peer.Encryption is { Protection: PeerProtection.Encrypted, Statistics.LastHandshake: not null })
                    == nodes.Count - 1);
        }
    }

    /// <summary>Asks once a second, because each question costs the guest much.</summary>
    public static async Task AwaitMeshAsync(EndToEndNode node, string what, Func<MeshResult, bool> holds)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1));
        await LabWait.UntilAsync(async () => await pace.WaitForNextTickAsync() && holds(await NodeAdmin.MeshAsync(node)), $"{node.Lab.Name} {what}", Timeout);
    }

    public static Task AwaitConditionAsync(EndToEndNode node, string text) => LabWait.UntilAsync(
        async () => (await NodeAdmin.StatusAsync(node)).Conditions.Any(condition => condition.Contains(text, StringComparison.Ordinal)),
        $"{node.Lab.Name} reports '{text}'", Timeout);

    public static void AwaitMtu(Pod pod, int bytes) => LabWait.Until(
        () => JsonNode.Parse(pod.Namespace.Ip("-json", "link", "show", "eth0"))![0]!["mtu"]!.GetValue<int>() == bytes, $"{pod.Address} has the MTU {bytes}", Timeout);

    public static Task<ToolRun> ReportAsync(IReadOnlyList<EndToEndNode> nodes, DateTimeOffset since, DateTimeOffset until) => FabricTool.RunAsync(nodes[0],
        ["encryption", "report", "--since", $"{since:O}", "--until", $"{until:O}", "-o", "json", .. nodes.SelectMany(n => new[] { "--journal", n.JournalPath })]);

    public static void MustHaveNoRemains(EndToEndNode node) => Assert.DoesNotMatch("fabric-wg|fabric-encryption|6413|4205838340",
        node.Namespace.Run("sh", "-ec", "ip link; nft list tables; for family in -4 -6; do ip $family rule; ip $family route show table all; done"));

    /// <summary>Takes from a node all that a reboot takes, and gives its next agent another boot id. The pods must be gone.</summary>
    public static void Reboot(EndToEndNode node)
    {
        node.Agent!.Kill();
        node.Ovs.KillVswitchd();
        node.Namespace.Run("sh", "-ec", """
            ovs-dpctl del-dp system@ovs-system
            ip link delete group 64185
            nft flush ruleset
            for family in -4 -6; do ip $family rule delete priority 6413 || true; ip $family route flush table 4205838340 || true; done
            """);
        node.ChangeBootId();
        node.Ovs.StartVswitchd();
    }
}
