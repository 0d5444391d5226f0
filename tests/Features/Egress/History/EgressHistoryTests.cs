using Fabric.Egress;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Routing;

namespace Fabric.History.Tests;

[Trait("Feature", "egress")]
public sealed class EgressHistoryTests
{
    private readonly Dictionary<WrittenNode, long> _changes = [];

    [Fact]
    public async Task Out_of_the_cluster_the_egress_object_is_named_with_its_address_and_who_has_that()
    {
        var clock = new WrittenClock();
        await using var a = await WrittenNode.MakeAsync(1, clock);
        await using var b = await WrittenNode.MakeAsync(2, clock);
        await a.OpenTunnelAsync(b);
        await b.OpenTunnelAsync(a);
        await a.AttachAsync("default/web");
        await a.AttachAsync("default/cache");
        foreach (var node in new[] { a, b })
            await ChangeAsync(node, b.Name, "default/web");
        Assert.Equal("handed to the host of node-b, where it leaves the cluster with the source address 192.0.2.77 of EgressAddress billing, and answered",
            await OutAsync("default/web", a, b));
        Assert.Equal("sent by node-a to node-b (172.30.0.2), where it leaves the cluster with the source address 192.0.2.77 of EgressAddress billing, and answered",
            await OutAsync("default/web", a));
        Assert.Equal("handed to the host of node-a, and answered", await OutAsync("default/cache", a, b));

        await ChangeAsync(a, null, "default/web");
        Assert.Equal("dropped on node-a: no node has 192.0.2.77 of EgressAddress billing", await OutAsync("default/web", a, b));

        // The flow that drops leads back to the object's change.
        var exchange = await ExchangeTests.AskAsync("default/web", "198.51.100.1", PacketProtocol.Tcp, false, a);
        var flow = Assert.IsType<PacketOutcome.Dropped>(exchange.Packet!.Outcome).Verdict.Flow!;
        await using var history = await NodeHistory.OpenAsync(a.Path, default);
        var why = await new CauseFinder(history).ExplainFlowAsync(flow.ToString(), flow.Cookie, a.State, default);
        Assert.Equal("EgressAddress billing", why.OwnerName);
        Assert.Contains(why.Chain.Links, l => l.Entity == EgressChanged.Stream(a.Name) && l.SequenceNr == 2);

        async Task<string> OutAsync(string pod, params WrittenNode[] nodes) =>
            (await ExchangeTests.AskAsync(pod, "198.51.100.1", PacketProtocol.Tcp, false, nodes)).ToString();
    }

    [Fact]
    public async Task A_packet_on_a_direct_path_is_traced_without_the_peers_journal()
    {
        var clock = new WrittenClock();
        await using var a = await WrittenNode.MakeAsync(1, clock);
        await using var b = await WrittenNode.MakeAsync(2, clock);
        await a.HappenAsync(Bridge.Id("br-fabric"), a.State.Bridge.Configured! with { DirectMtuBytes = 1500 });
        await a.OpenTunnelAsync(b);
        await a.AttachAsync("default/web");
        var stream = RoutingChanged.Stream(a.Name);
        await a.ProgramAsync(await a.HappenAsync(ClusterObserver.Id(stream),
            new RoutingChanged(RoutingMode.Hybrid, [new PeerRoute(b.Name, b.PodCidr, PathKind.Direct, null)], []) { Source = stream, SequenceNr = 1 }));

        var exchange = await ExchangeTests.AskAsync("default/web", "10.244.2.11", PacketProtocol.Tcp, false, a);

        Assert.False(Assert.IsType<PacketOutcome.SentToPeer>(exchange.Packet!.Outcome).Path.IsTunneled);
        Assert.True(exchange.IsAnswered, $"{exchange}");
    }

    [Fact]
    public async Task A_diff_names_the_egress_address_and_the_event_that_assigned_it()
    {
        await using var node = await WrittenNode.MakeAsync(1, new WrittenClock());
        await node.AttachAsync("default/web");
        Assert.True(EventBound.TryParse($"#{_changes[node] = _changes.GetValueOrDefault(node) + 1}", default, out var before));
        await ChangeAsync(node, node.Name, "default/web");

        await using var history = await NodeHistory.OpenAsync(node.Path, default);
        var diff = await NodeDifference.ComputeAsync(history, before, null, new DiffScope(null, null, false), default);

        var group = Assert.Single(diff.Groups, g => g.Changes.Any(c => c.Kind == "egress address"));
        Assert.Contains(group.Changes, c => c is { Kind: "egress of pod", Name: "default/web" });
        Assert.Contains("EgressAddress billing changed", group.Cause!.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_diff_names_the_event_that_deleted_an_egress_address()
    {
        await using var node = await WrittenNode.MakeAsync(1, new WrittenClock());
        await ChangeAsync(node, node.Name);
        var (before, stream) = (new EventBound(node.State.Ordering, null), EgressChanged.Stream(node.Name));
        await node.HappenAsync(ClusterObserver.Id(stream),
            new EgressChanged("EgressAddress billing was deleted", [], [new EgressNumber(7)], [], []) { Source = stream, SequenceNr = 2 });

        await using var history = await NodeHistory.OpenAsync(node.Path, default);
        var diff = await NodeDifference.ComputeAsync(history, before, null, new DiffScope(null, null, false), default);

        var group = Assert.Single(diff.Groups, g => g.Changes.Any(c => c.Kind == "egress address"));
        Assert.Contains("EgressAddress billing was deleted", group.Cause?.Text, StringComparison.Ordinal);
    }

    /// <summary>The pods use the egress IP 192.0.2.77, which the holder has.</summary>
    private async Task ChangeAsync(WrittenNode node, NodeName? holder, params string[] pods)
    {
        var (stream, number) = (EgressChanged.Stream(node.Name), new EgressNumber(7));
        await node.ProgramAsync(await node.HappenAsync(ClusterObserver.Id(stream), new EgressChanged(
            "EgressAddress billing changed", [new EgressPath(number, "billing", [new EgressIpAssignment(IpAddress.Parse("192.0.2.77"), holder)])], [],
            [.. node.State.Ports.Values.Select(p => p.Request!.Pod!).Select(p => new PodEgress(p, pods.Contains($"{p}") ? number : null))], [])
        {
            Source = stream, SequenceNr = _changes[node] = _changes.GetValueOrDefault(node) + 1,
        }));
    }
}
