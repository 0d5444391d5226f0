using System.Text.Json;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

public sealed class HistoricalResultsTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    [Fact]
    public async Task The_latest_moment_of_a_journal_gives_the_same_responses_as_the_agent()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await sample.Node.ProgramAsync(61_000);
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);
        var now = sample.Node.Read();
        var times = await new StreamTimes(sample.Journal, NodeHistory.Catalog).ReadPortTimesAsync(now.State, s_none);

        var past = await HistoricalResults.CreateAsync(history, null, s_none);
        var ports = await past.GetPortsAsync(s_none);
        var ips = await past.GetIpsAsync(s_none);
        var flows = await past.GetFlowsAsync(s_none);

        Same(PortResults.Ports(now.CurrentState, times), ports with { At = now.At, AsOf = null });
        Same(PortResults.Ips(now.CurrentState, times), ips with { At = now.At, AsOf = null });
        Same(await FlowResults.BuildAsync(now.CurrentState, now.ProgrammedFlows.Select(f => f.Text.Text), sample.Journal, s_none),
            flows with { At = now.At, AsOf = null });
        Assert.Equal(["the bridge itself", "pod default/web-0"], flows.Flows.Select(f => f.Cause));
    }

    [Fact]
    public async Task A_response_includes_its_moment_and_the_journal_range()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var ports = await (await HistoricalResults.CreateAsync(history, new EventBound(7, null), s_none)).GetPortsAsync(s_none);

        Assert.Equal((7, SampleNode.Start.AddMilliseconds(1001)), (ports.AsOf!.Ordering, ports.AsOf.Time));
        Assert.Equal((sample.Path, 1, sample.Node.State.Ordering),
            (ports.AsOf.Journal.Path, ports.AsOf.Journal.FirstOrdering, ports.AsOf.Journal.LastOrdering));
        Assert.Equal("requested", Assert.Single(ports.Ports).Stage);
    }

    [Fact]
    public async Task A_flow_keeps_its_cause_after_its_peer_is_gone()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var peer = new NodeName("node-b");
        var cookie = new Entities.Cookie(Entities.FlowKind.Peer, (ulong)CookieCause.Of(Tunnel.Id(peer)).Id);
        var flow = Actors.InternedText.Of($"cookie={cookie}, table=110, priority=100,ip,nw_dst=10.244.2.0/24 actions=drop");
        await sample.Node.HappenAsync(FlowRecorder.Id("fab0"), "-", 61_000,
            new FlowEvent.FlowsChanged([], [flow.Id], "tunnel/node-b", SampleNode.Start, SampleNode.Start) { Texts = [(flow.Id, flow.Text)] });
        await sample.Node.HappenAsync(Tunnel.Id(peer), "-", 62_000, new TunnelEvent.TunnelClosed(peer, "it left"));
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var answer = await (await HistoricalResults.CreateAsync(history, null, s_none)).GetFlowsAsync(s_none);

        Assert.Equal("peer node-b", Assert.Single(answer.Flows).Cause);
    }

    [Fact]
    public async Task Unrepaired_drift_is_listed_until_it_is_removed()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var flows = FlowRecorder.Id("fab0");
        await sample.Node.ProgramAsync(61_000);
        var own = sample.Node.Read().ProgrammedFlows[0].Text.Text;
        await sample.Node.HappenAsync(flows, "-", 62_000,
            new FlowEvent.DriftFound(1, ["table=5, idle_timeout=60, priority=9,tcp actions=drop"], 1, [own], Repaired: false));
        var found = sample.Node.State.Ordering;
        await sample.Node.HappenAsync(flows, "-", 63_000, new FlowEvent.DriftFound(0, [], 0, [], Repaired: false));
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var during = await (await HistoricalResults.CreateAsync(history, new EventBound(found, null), s_none)).GetFlowsAsync(s_none);
        var after = await (await HistoricalResults.CreateAsync(history, null, s_none)).GetFlowsAsync(s_none);

        Assert.Equal([(5, "idle_timeout=60,tcp", "foreign"), (10, "ip,in_port=64", "pod default/web-0")],
            during.Flows.Select(f => (f.Table, f.Match, f.Cause)));
        Assert.Equal(SampleNode.Start.AddSeconds(62), during.Flows[0].ForeignSince);
        Assert.Equal(own, Assert.Single(during.Drift!.MissingFlows));
        Assert.Equal((2, null), (after.Flows.Length, after.Drift));
    }

    [Fact]
    public async Task The_error_for_an_unjoined_network_lists_the_joined_networks()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);
        var past = await HistoricalResults.CreateAsync(history, null, s_none);

        var refused = await Assert.ThrowsAsync<HistoryException>(() => past.GetMeshAsync("blue", s_none));

        Assert.Contains("not in network 'blue'", refused.Message, StringComparison.Ordinal);
    }

    private static void Same<T>(T expected, T actual) => Assert.Equal(JsonSerializer.Serialize(expected, typeof(T), AdminJson.Default),
        JsonSerializer.Serialize(actual, typeof(T), AdminJson.Default));
}
