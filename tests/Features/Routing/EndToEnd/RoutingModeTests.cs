using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Routing;
using static Fabric.EndToEnd.RackLab;

namespace Fabric.EndToEnd;

public sealed class TunnelRackLab : RackLab;

/// <summary>A running cluster goes through all routing modes and back.</summary>
[Trait("Feature", "routing")]
[Trait("Tier", "all")]
public sealed class RoutingModeTests(TunnelRackLab lab) : IClassFixture<TunnelRackLab>
{
    /// <summary>A node with an IPv6 address reserves 70 bytes for VXLAN.</summary>
    private const int FullMtu = 1500, TunnelMtu = 1430;

    private static readonly bool[] s_families = [false, true];

    private Pod Own => lab.Pods[0];

    private Pod Near => lab.Pods[1];

    private Pod Far => lab.Pods[2];

    [SkippableFact]
    public Task The_mode_changes_in_both_directions_without_loss() => lab.TestAsync(async () =>
    {
        var before = lab.Nodes.Select(Setup).ToList();
        await WithoutLossAsync(async () =>
        {
            await ChangeModeAsync("hybrid");
            await AwaitPathsAsync(PathKind.Direct, PathKind.Tunnel);
        });
        Assert.All(lab.Pods, pod => Assert.Equal(FullMtu, MtuOf(pod)));
        await MustBeDirectAsync(Near);
        await MustFitTheTunnelAsync(Far);

        await WithoutLossAsync(async () =>
        {
            await ChangeModeAsync("native");
            await AwaitPathsAsync(PathKind.Direct, PathKind.Fallback);
            Assert.Contains("that the underlay routes the pod CIDRs", string.Concat((await NodeAdmin.StatusAsync(lab.First)).Conditions), StringComparison.Ordinal);
            RoutePodCidrs();
            await AwaitPathsAsync(PathKind.Direct, PathKind.Direct);
        });
        await MustBeDirectAsync(Far);

        await WithoutLossAsync(async () =>
        {
            await ChangeModeAsync("tunnel");
            LabWait.Until(() => lab.Nodes.Select(Setup).SequenceEqual(before), "the nodes are as they were", Long);
        });
        Assert.All(lab.Pods, pod => Assert.Equal(TunnelMtu, MtuOf(pod)));
    });

    private static int MtuOf(Pod pod) => System.Text.Json.Nodes.JsonNode.Parse(pod.Namespace.Ip("-json", "link", "show", "eth0"))![0]!["mtu"]!.GetValue<int>();

    private static string Setup(EndToEndNode node) => string.Join('\n',
    [
        node.Namespace.Run("sh", "-ec", "ip rule; ip -6 rule; nft list tables | sort; ip route show table all | grep -v fe80 | sort"),
        .. node.Flows().Where(flow => flow.Contains($"{RoutingMacs.Direct}", StringComparison.Ordinal) || flow.Contains("table=160", StringComparison.Ordinal)),
    ]);

    private async Task ChangeModeAsync(string mode)
    {
        foreach (var node in lab.Nodes)
        {
            node.Options["routing-mode"] = mode;
            await node.CrashAndRestartAsync();
        }
    }

    private async Task AwaitPathsAsync(PathKind inRack, PathKind betweenRacks)
    {
        foreach (var from in lab.Nodes)
        {
            foreach (var to in lab.Nodes.Where(to => to != from))
                await AwaitPathAsync(from, to, RackOf(from) == RackOf(to) ? inRack : betweenRacks);
        }
    }

    private void RoutePodCidrs()
    {
        foreach (var (node, isV6) in lab.Nodes.SelectMany(_ => s_families, (node, isV6) => (node, isV6)))
        {
            lab.Racks[RackOf(node)].Namespace.Ip("route", "add", PodCidrOf(node, isV6), "via", AddressOf(node, isV6));
            if (RackOf(node) == 1)
                lab.Racks[0].Namespace.Ip("route", "add", PodCidrOf(node, isV6), "via", isV6 ? "fd00:90:0:8::2" : "10.90.8.2");
        }
    }

    private async Task WithoutLossAsync(Func<Task> change)
    {
        var (pings, connections) = (new List<RunningPing>(), new List<OpenConnection>());
        try
        {
            foreach (var (to, isV6) in ((Pod[])[Near, Far]).SelectMany(_ => s_families, (to, isV6) => (to, isV6)))
            {
                // The userspace datapath drops single tunnel packets whenever several of the host's routes change (docs/reference/datapaths.md).
                if (lab.Underlay.Datapath.IsKernel)
                    pings.Add(RunningPing.Start(Own.Namespace, AddressOf(to, isV6), "0.1"));
                connections.Add(await OpenConnection.OpenAsync(Own.Namespace, to.Namespace, AddressOf(to, isV6), 0));
            }
            await change();
            foreach (var ping in pings)
                await ping.MustHaveLostNothingAsync();
            foreach (var connection in connections)
                await connection.MustWorkAsync();
        }
        finally
        {
            pings.ForEach(ping => ping.Dispose());
            connections.ForEach(connection => connection.Dispose());
        }
    }

    private async Task MustBeDirectAsync(Pod peer)
    {
        using IDisposable one = lab.Drop(lab.First, "udp dport 4789"), other = lab.Drop(peer.Node, "udp dport 4789");
        foreach (var pod in (Pod[])[Own, peer])
            pod.Namespace.Run("sh", "-ec", "ip route flush cache; ip -6 route flush cache");
        foreach (var isV6 in s_families)
        {
            Own.MustPing(AddressOf(peer, isV6), packetBytes: FullMtu);
            await MustCarryAllAsync(peer, isV6);
        }
    }

    private async Task MustFitTheTunnelAsync(Pod peer)
    {
        foreach (var isV6 in s_families)
        {
            var address = AddressOf(peer, isV6);
            Own.MustPing(address, packetBytes: TunnelMtu);
            Assert.False(Own.Pings(address, FullMtu));
            Assert.Contains($"mtu {TunnelMtu}", Own.Namespace.Ip("route", "get", address), StringComparison.Ordinal);
            // The first large reply teaches the peer its path MTU.
            await LabWait.UntilAsync(async () => await LabTraffic.AskDatagramAsync(Own.Namespace, address, ServerPort, bytes: 4_000) is not null, "fragments pass", Long);
            await MustCarryAllAsync(peer, isV6);
        }
    }

    /// <summary>TCP, fragmented UDP, an ICMP error, and the node's own packets.</summary>
    private async Task MustCarryAllAsync(Pod peer, bool isV6)
    {
        var (address, answer) = (AddressOf(peer, isV6), $"pod{peer.Node.Lab.Index} {AddressOf(Own, isV6)}");
        Assert.Equal(answer, await LabTraffic.AskAsync(Own.Namespace, address, ServerPort));
        Assert.Equal(answer, await LabTraffic.AskDatagramAsync(Own.Namespace, address, ServerPort, bytes: 4_000));
        Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(Own.Namespace, address, 9));
        Assert.NotNull(await LabTraffic.AskAsync(lab.First.Namespace, address, ServerPort));
        peer.MustPing(AddressOf(lab.First, isV6));
        using var connection = await OpenConnection.OpenAsync(Own.Namespace, peer.Namespace, address, 0);
        await connection.MustWorkAsync(bytes: 100_000);
    }
}
