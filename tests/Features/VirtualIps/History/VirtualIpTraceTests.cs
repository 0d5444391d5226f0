using Fabric.Messages;
using Fabric.Services;
using Fabric.VirtualIps;

namespace Fabric.History.Tests;

/// <summary>An address of a Service, for which one of two nodes answers, and a client outside.</summary>
[Trait("Feature", "load-balancer")]
public sealed class VirtualIpTraceTests : IAsyncLifetime
{
    private static readonly IpAddress s_address = IpAddress.Parse("198.51.100.65");
    private static readonly AddressOwner s_shop = new("Service", "default", "shop", "uid-shop");

    private readonly WrittenClock _clock = new();
    private WrittenNode _a = null!;
    private WrittenNode _b = null!;

    /// <summary>Right after the address was placed first.</summary>
    private DateTimeOffset _placed;

    public async Task InitializeAsync()
    {
        (_a, _b) = (await WrittenNode.MakeAsync(1, _clock), await WrittenNode.MakeAsync(2, _clock));
        await _a.OpenTunnelAsync(_b);
        await _b.OpenTunnelAsync(_a);
        await _a.AttachAsync("default/web");
        await _b.AttachAsync("default/db");
        var shop = new ServiceFrontend(1, "default", "shop", "", PortRange.Tcp, 80,
            [ServiceAddress.Parse("10.96.0.10"), new ServiceAddress(s_address, ServiceAddressKind.LoadBalancer)], 0,
            [ServiceEndpoint.Parse("10.244.1.11:80 local"), ServiceEndpoint.Parse("10.244.2.11:80")]);
        await _a.ServeAsync(shop);
        await _b.ServeAsync(shop with { Endpoints = [ServiceEndpoint.Parse("10.244.1.11:80"), ServiceEndpoint.Parse("10.244.2.11:80 local")] });
        await HearAsync(new ClusterAddressEvent.AddressPoolSet("public", [AddressRange.Parse("198.51.100.64-198.51.100.79")]));
        await HearAsync(new ClusterAddressEvent.VirtualIpAllocated(s_address, "public", s_shop, _clock.Next()));
    }

    public async Task DisposeAsync()
    {
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    [Fact]
    public async Task A_client_outside_reaches_all_endpoints_by_the_node_that_answers()
    {
        await PlaceAsync(_a.Name, "it is new");

        var exchange = await AskAsync(_a, _b);

        Assert.Equal("node node-a announces 198.51.100.65: it is new", $"{exchange.VirtualIp}");
        Assert.Equal("delivered to pod default/web on node-a, and answered", $"{exchange}");
        Assert.Equal([_a.Name, _b.Name], exchange.EndpointExchanges[1].Packet!.Hops.Select(h => h.Node.Name));
        Assert.Equal("delivered to pod default/db on node-b, and answered", $"{exchange.EndpointExchanges[1]}");
    }

    [Fact]
    public async Task An_address_that_nobody_answers_for_has_a_reason_and_a_history()
    {
        await PlaceAsync(null, "no node may announce virtual IPs");

        var exchange = await AskAsync(_a, _b);
        Assert.Equal("no node announces 198.51.100.65: no node may announce virtual IPs", $"{exchange}");

        await using var history = await NodeHistory.OpenAsync(_a.Path, default);
        var past = await history.StateAtAsync((EventBound?)null, default);
        var finding = Assert.Single(await new AddressCauses(history).ExplainAsync(s_address, past, default));
        Assert.Equal("198.51.100.65 belongs to Service default/shop, and no node announces it: no node may announce virtual IPs", finding.Text);
        Assert.Equal(
        [
            "no node announces 198.51.100.65: no node may announce virtual IPs",
            "198.51.100.65 of address pool public was assigned to Service default/shop",
            "address pool public has 198.51.100.64-198.51.100.79",
        ], finding.Chain.Links.Select(l => l.Text));
        Assert.Null(finding.Chain.Missing);
    }

    [Fact]
    public async Task Without_the_answering_nodes_journal_the_way_ends_there()
    {
        await PlaceAsync(_b.Name, "it is new");
        Assert.Equal("node node-b announces 198.51.100.65: it is new; give that node's --journal too to follow it there", $"{await AskAsync(_a)}");
        Assert.Equal("delivered to pod default/db on node-b, and answered", $"{(await AskAsync(_a, _b)).EndpointExchanges[1]}");
    }

    [Fact]
    public async Task The_move_that_ended_it_is_found()
    {
        await PlaceAsync(_a.Name, "it is new");
        await _a.AttachAsync("default/other");
        await PlaceAsync(null, "none of node-a (its Open vSwitch does not answer) can");
        await _a.AttachAsync("default/last");
        await using var here = await NodeHistory.OpenAsync(_a.Path, default);
        await using var there = await NodeHistory.OpenAsync(_b.Path, default);

        var story = (await PacketReplay.ListOutcomesAsync([here, there], [Question], _placed, null, default))[Question];

        Assert.True(story[0].Exchange.IsAnswered, $"{story[0].Exchange}");
        var flip = Assert.Single(story.Skip(1)).Flip!;
        Assert.Equal("no node announces 198.51.100.65: none of node-a (its Open vSwitch does not answer) can", $"{flip.After}");
        Assert.Contains(
            "no node announces", (await new CauseFinder(flip.History).ExplainEventAsync(flip.Event, default)).Links[0].Text, StringComparison.Ordinal);
    }

    private static PacketQuery Question =>
        new(new PacketEndpoint(null, IpAddress.Parse("203.0.113.9")), new PacketEndpoint(null, s_address), PacketProtocol.Tcp, 80, false);

    private static async Task<Exchange> AskAsync(params WrittenNode[] nodes)
    {
        var past = new List<PastNode>();
        foreach (var node in nodes)
        {
            await using var history = await NodeHistory.OpenAsync(node.Path, default);
            past.Add(await PastNode.ReadAsync(history, await history.FindMomentAsync(null, default), new FlowTexts(history), default));
        }
        return await new ExchangeSimulator(new RecordedTracer()).SimulateAsync([.. past], Question, default);
    }

    private async Task PlaceAsync(NodeName? node, string reason)
    {
        var at = _clock.Next();
        foreach (var hearer in new[] { _a, _b })
        {
            await hearer.HearAsync(VirtualIpStreams.AddressAssignments, AddressAssignments.Id("fabric"),
                new AssignmentEvent.AddressesAssigned([new AssignedAddress(s_address, node)], reason, at));
        }
        if (_placed == default)
            _placed = _clock.Next();
    }

    private async Task HearAsync(ClusterAddressEvent e)
    {
        foreach (var hearer in new[] { _a, _b })
            await hearer.HearAsync(VirtualIpStreams.Addresses, ClusterAddresses.Id("fabric"), e);
    }
}
