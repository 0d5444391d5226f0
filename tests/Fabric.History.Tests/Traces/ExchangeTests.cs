using Fabric.Messages;
using Fabric.Ovs.Unixctl;

namespace Fabric.History.Tests;

/// <summary>Packets across the recorded flows of two nodes.</summary>
public sealed class ExchangeTests : IAsyncLifetime
{
    private readonly WrittenClock _clock = new();
    private WrittenNode _a = null!;
    private WrittenNode _b = null!;

    public async Task InitializeAsync()
    {
        (_a, _b) = (await WrittenNode.MakeAsync(1, _clock), await WrittenNode.MakeAsync(2, _clock));
        await _a.OpenTunnelAsync(_b);
        await _b.OpenTunnelAsync(_a);
        await _a.AttachAsync("default/web");
        await _a.AttachAsync("default/cache");
        await _b.AttachAsync("default/db");
    }

    public async Task DisposeAsync()
    {
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    [Theory]
    [InlineData("default/web", "default/cache", "delivered to pod default/cache on node-a, and answered")]
    [InlineData("default/web", "default/db", "delivered to pod default/db on node-b, and answered")]
    [InlineData("default/db", "default/web", "delivered to pod default/web on node-a, and answered")]
    [InlineData("default/web", "192.0.2.7", "handed to the host of node-a, and answered")]
    [InlineData("192.0.2.7", "default/db", "delivered to pod default/db on node-b, and answered")]
    [InlineData("10.244.1.2", "default/web", "delivered to pod default/web on node-a, and answered")]
    [InlineData("10.244.1.2", "default/db", "delivered to pod default/db on node-b, and answered")]
    [InlineData("default/web", "10.244.2.99", "dropped on node-b in Forward")]
    [InlineData("default/web", "10.244.9.1", "dropped on node-a in Forward")]
    [InlineData("default/gone", "default/web", "default/gone is not attached to node-a, node-b")]
    [InlineData("10.244.1.99", "default/web", "10.244.1.99 is not attached to node-a, node-b")]
    public async Task A_packet_ends_where_the_flows_send_it(string source, string target, string verdict)
    {
        foreach (var established in new[] { false, true })
        {
            var exchange = await AskAsync(source, target, PacketProtocol.Tcp, established, _a, _b);
            Assert.Equal(verdict, exchange.ToString());
        }
        Assert.Equal(verdict, (await AskAsync(source, target, PacketProtocol.Icmp, false, _a, _b)).ToString());
    }

    [Fact]
    public async Task Without_the_peer_journal_a_packet_is_traced_to_the_tunnel_and_back()
    {
        var exchange = await AskAsync("default/web", "10.244.2.11", PacketProtocol.Udp, false, _a);

        Assert.True(exchange.IsAnswered, exchange.ToString());
        Assert.Equal(new NodeName("node-b"), Assert.IsType<PacketOutcome.SentToPeer>(exchange.Packet!.Outcome).Peer);
        Assert.Equal("the tunnel to node-b", Assert.Single(exchange.Reply!.Hops).InPort);
    }

    [Fact]
    public async Task A_packet_from_a_removed_peer_is_dropped_in_the_Classifier()
    {
        await _b.CloseTunnelAsync(_a);

        var exchange = await AskAsync("default/web", "default/db", PacketProtocol.Tcp, false, _a, _b);

        // The Classifier drops packets from a node that is no longer a member.
        Assert.Equal("dropped on node-b in Classifier", exchange.ToString());
        Assert.False(exchange.HasArrived);
    }

    [Fact]
    public async Task A_detected_foreign_flow_affects_the_trace()
    {
        await _a.DriftAsync(repaired: false, "table=110, priority=999,ip,nw_dst=10.244.1.12 actions=drop");
        var broken = await AskAsync("default/web", "default/cache", PacketProtocol.Tcp, false, _a);
        await _a.DriftAsync(repaired: false);
        var repaired = await AskAsync("default/web", "default/cache", PacketProtocol.Tcp, false, _a);

        Assert.Equal("dropped on node-a in Forward", broken.ToString());
        Assert.True(repaired.IsAnswered, repaired.ToString());
    }

    [Fact]
    public async Task A_full_conntrack_table_drops_new_connections_and_keeps_established_ones()
    {
        var full = new ConntrackLoad("system", [new ConntrackLimit(null, 100, 100)]);
        var refused = await AskAsync("default/web", "default/cache", PacketProtocol.Tcp, false, full, _a);
        var known = await AskAsync("default/web", "default/cache", PacketProtocol.Tcp, true, full, _a);

        Assert.StartsWith("dropped on node-a: the conntrack table is full", refused.ToString(), StringComparison.Ordinal);
        Assert.True(known.IsAnswered, known.ToString());
    }

    internal static Task<Exchange> AskAsync(string source, string target, PacketProtocol protocol, bool established, params WrittenNode[] nodes) =>
        AskAsync(source, target, protocol, established, null, nodes);

    private static async Task<Exchange> AskAsync(
        string source, string target, PacketProtocol protocol, bool established, ConntrackLoad? tracker, params WrittenNode[] nodes)
    {
        Assert.True(PacketEndpoint.TryParse(source, out var from));
        Assert.True(PacketEndpoint.TryParse(target, out var to));
        var past = new List<PastNode>();
        foreach (var node in nodes)
        {
            await using var history = await NodeHistory.OpenAsync(node.Path, default);
            past.Add(await PastNode.ReadAsync(history, await history.FindMomentAsync(null, default), new FlowTexts(history), default)
                with { Conntrack = tracker });
        }
        var question = new PacketQuery(from, to, protocol, protocol == PacketProtocol.Icmp ? null : (ushort)80, established);
        return await new ExchangeSimulator(new RecordedTracer()).SimulateAsync([.. past], question, default);
    }
}
