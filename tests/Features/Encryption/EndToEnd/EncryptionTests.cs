using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Encryption;
using Fabric.Lab;
using Fabric.Routing;
using static Fabric.EndToEnd.EncryptedNodes;
using static Fabric.EndToEnd.RackLab;

namespace Fabric.EndToEnd;

public sealed class EncryptionLab() : RackLab([("routing-mode", "hybrid"), .. Options])
{
    protected override string? Missing => base.Missing ?? EncryptedNodes.Missing;
}

/// <summary>A running dual-stack cluster with direct routing is encrypted, rotates its keys, and returns to plaintext.</summary>
[Trait("Feature", "encryption")]
[Trait("Tier", "all")]
public sealed class EncryptionTests(EncryptionLab lab) : IClassFixture<EncryptionLab>
{
    private const int FullMtu = 1500;

    private static readonly bool[] s_families = [false, true];

    private Pod Own => lab.Pods[0];

    [SkippableFact]
    public Task Encryption_is_switched_on_and_off_without_loss_and_leaks_nothing_in_between() => lab.TestAsync(async () =>
    {
        await AwaitPathAsync(lab.First, lab.Second, PathKind.Direct);
        var before = lab.Nodes.Select(Setup).ToList();
        using (var traffic = await MarkedTraffic.StartAsync(lab))
        {
            await RollOutAsync(lab.Nodes, EncryptionMode.Strict);
            await AwaitModeAsync(lab.Nodes, EncryptionMode.Strict);
            Assert.All(lab.Pods, pod => AwaitMtu(pod, DualStackMtu));
            await traffic.MustHaveLostNothingAsync();
            Assert.True(traffic.IsMarkerSeen);
        }

        var strictSince = DateTimeOffset.UtcNow;
        using (var traffic = await MarkedTraffic.StartAsync(lab))
        {
            await MustCarryEverythingAsync(traffic);
            await MustAgreeWithWgAsync();
            await RotateAllKeysAsync();
            await lab.Second.CrashAndRestartAsync();
            await traffic.MustHaveLostNothingAsync();
            traffic.MustHaveLeakedNothing();
        }
        var strictUntil = DateTimeOffset.UtcNow;

        using (var traffic = await MarkedTraffic.StartAsync(lab))
        {
            await RollOutAsync(lab.Nodes, EncryptionMode.Off);
            foreach (var node in lab.Nodes)
                await AwaitMeshAsync(node, "has deleted its key", mesh => mesh.Encryption is null);
            LabWait.Until(() => lab.Nodes.Select(Setup).SequenceEqual(before), "the nodes are as they were", EncryptedNodes.Timeout);
            Assert.All(lab.Pods, pod => AwaitMtu(pod, FullMtu));
            await traffic.MustHaveLostNothingAsync();
            Assert.True(traffic.IsMarkerSeen);
        }
        await MustReportBothKeysAndNoGapAsync(strictSince, strictUntil);
    });

    private static string Setup(EndToEndNode node) =>
        node.Namespace.Run("sh", "-ec", $"ip rule; ip -6 rule; wg show interfaces; nft list tables | sort; ls {node.Options["state-dir"]} | grep key || true");

    private static string PrivateKeyOf(EndToEndNode node) =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(node.Options["state-dir"], "wireguard-keys.json")))!["keys"]![0]!["privateKey"]!.GetValue<string>();

    private async Task MustCarryEverythingAsync(MarkedTraffic traffic)
    {
        var far = lab.Pods[2];
        lab.PutService("far", 10, "type: NodePort", null, far);
        foreach (var isV6 in s_families)
        {
            var (address, answer) = (AddressOf(far, isV6), $"pod3 {AddressOf(Own, isV6)}");
            Own.MustPing(address, packetBytes: DualStackMtu);
            Assert.False(Own.Pings(address, DualStackMtu + 1));
            Assert.Equal(answer, await LabTraffic.AskDatagramAsync(Own.Namespace, address, ServerPort, bytes: 4_000));
            Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(Own.Namespace, address, 9));
            Assert.NotNull(await LabTraffic.AskAsync(lab.First.Namespace, address, ServerPort));
            await AwaitAnswerAsync(Own.Namespace, isV6 ? "fd00:96::10" : "10.96.0.10", 80, answer);
            await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(lab.Client, AddressOf(lab.First, isV6), 30_010) is not null, "the node port answers", Long);
        }
        await MustCarryVirtualNetworksAsync();
        await MustCarryEgressAsync();
        Assert.Equal(0, traffic.Capture.Count("ip[6:2] & 0x3fff != 0").Packets);
    }

    private async Task MustCarryVirtualNetworksAsync()
    {
        await lab.CreateNetworkAsync("blue", "subnets: [{cidr: 10.9.0.0/16}]");
        using Pod one = await lab.First.AddPodAsync("blue"), other = await lab.Second.AddPodAsync("blue");
        LabWait.Until(() => one.Pings(other.Address, DualStackMtu), "the pods of a virtual network talk", Long);
        await Task.WhenAll(one.DelAsync(), other.DelAsync());
    }

    /// <summary>The pod is in the other rack than every node that can announce the address.</summary>
    private async Task MustCarryEgressAsync()
    {
        using var server = LabTraffic.Serve(lab.Client, ServerPort, "outside");
        lab.Server.Apply("""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: egress}
            spec: {addresses: [10.90.0.199/32], nodeSelector: {matchLabels: {rack: r0}}}
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: far}
            spec: {namespaceSelector: {}, podSelector: {matchLabels: {app: pod3}}, addresses: [10.90.0.199]}
            """);
        await AwaitAnswerAsync(lab.Pods[2].Namespace, Client4, ServerPort, "outside 10.90.0.199");
        lab.Server.Delete("egressaddresses", "far");
    }

    private async Task MustAgreeWithWgAsync()
    {
        var mesh = await NodeAdmin.MeshAsync(lab.First);
        var dump = lab.First.Namespace.Run("wg", "show", "fabric-wg3", "dump").Trim().Split('\n').Select(line => line.Split('\t')).ToList();
        Assert.Equal($"{mesh.Encryption!.Keys[0]}", dump[0][1]);
        Assert.All(mesh.Peers, peer =>
        {
            var (shown, session) = (dump.Single(fields => fields[0] == $"{peer.Encryption!.PublicKey}"), peer.Encryption!.Statistics!);
            Assert.Equal((session.Endpoint, peer.Vteps.Length), (shown[2], shown[3].Split(',').Length));
            // wg was asked later.
            long[] numbers = [.. shown[4..7].Select(text => long.Parse(text, CultureInfo.InvariantCulture))];
            Assert.InRange(numbers[0] - session.LastHandshake!.Value.ToUnixTimeSeconds(), 0, 180);
            Assert.InRange(session.ReceivedBytes, 100_000, numbers[1]);
            Assert.InRange(session.SentBytes, 100_000, numbers[2]);
        });
        var trace = await FabricTool.RunAsync(lab.First, "trace", "default/pod1", lab.Pods[2].Address, "--journal", lab.First.JournalPath);
        Assert.Contains("the encrypted tunnel to node3", trace.Stdout, StringComparison.Ordinal);
        var secret = PrivateKeyOf(lab.First);
        var events = string.Concat((await lab.First.EventsAsync()).Select(e => Encoding.UTF8.GetString(e.Envelope.Payload.Span)));
        Assert.DoesNotContain(secret.Split('+').MaxBy(part => part.Length)!, events + lab.First.Log, StringComparison.Ordinal);
    }

    private async Task RotateAllKeysAsync()
    {
        var old = (await Task.WhenAll(lab.Nodes.Select(NodeAdmin.MeshAsync))).Select(mesh => mesh.Encryption!.Keys[0]).ToList();
        (await FabricTool.RunAsync(lab.First, "encryption", "rotate", "--all")).MustEndWith(0);
        foreach (var node in lab.Nodes)
        {
            await AwaitMeshAsync(node, "has only new keys", mesh =>
                !mesh.Encryption!.Keys.Concat(mesh.Peers.Select(peer => peer.Encryption!.PublicKey!.Value)).Intersect(old).Any());
        }
    }

    private async Task MustReportBothKeysAndNoGapAsync(DateTimeOffset since, DateTimeOffset until)
    {
        var report = await ReportAsync(lab.Nodes, since, until);

        var spans = report.MustEndWith(0).Json["spans"]!.AsArray().Where(span => $"{span!["node"]} {span["peer"]}" == "node1 node2");
        Assert.Equal(2, spans.SelectMany(span => span!["nodeKeys"]!.AsArray()).Select(key => $"{key}").Distinct().Count());
    }
}
