using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

public sealed class NodeHistoryTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    [Fact]
    public async Task The_state_at_each_event_equals_the_live_state_at_that_time()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);
        var state = NodeState.Initial;
        await foreach (var e in history.ReadEventsAsync(1, long.MaxValue, s_none))
        {
            state = state.Apply(e.Envelope, e.Event);
            var past = await history.StateAtAsync(new EventBound(e.Ordering, null), s_none);
            Assert.Null(past.StopReason);
            Assert.Equal(NodeStateSnapshot.Of(state).Payload.ToArray(), NodeStateSnapshot.Of(past.State).Payload.ToArray());
        }
        Assert.Equal(sample.Node.State.Ordering, state.Ordering);
    }

    [Fact]
    public async Task The_state_at_a_time_includes_all_events_up_to_it()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var before = await history.StateAtAsync(new EventBound(null, SampleNode.Start.AddMilliseconds(999)), s_none);
        var during = await history.StateAtAsync(new EventBound(null, SampleNode.Start.AddMilliseconds(1002)), s_none);
        var after = await history.StateAtAsync(new EventBound(null, SampleNode.Start.AddMilliseconds(1009)), s_none);

        Assert.Empty(before.State.Ports);
        Assert.Equal(PortStage.Plumbing, during.State.Ports[SampleNode.Web].Stage);
        Assert.Equal(PortStage.Ready, after.State.Ports[SampleNode.Web].Stage);
    }

    [Fact]
    public async Task A_snapshot_shortens_the_replay_and_gives_the_same_state()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);
        var without = await history.StateAtAsync(new EventBound(12, null), s_none);
        await sample.Journal.SaveSnapshotAsync(NodeStateSnapshot.Of((await history.StateAtAsync(new EventBound(9, null), s_none)).State), s_none);

        var with = await history.StateAtAsync(new EventBound(12, null), s_none);

        Assert.Equal(NodeStateSnapshot.Of(without.State).Payload.ToArray(), NodeStateSnapshot.Of(with.State).Payload.ToArray());
    }

    [Fact]
    public async Task The_error_for_a_moment_outside_the_journal_gives_its_range()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var early = await Assert.ThrowsAsync<HistoryException>(
            () => history.FindMomentAsync(new EventBound(null, SampleNode.Start.AddSeconds(-1)), s_none));
        var late = await Assert.ThrowsAsync<HistoryException>(() => history.FindMomentAsync(new EventBound(9999, null), s_none));

        Assert.Contains("which reaches from #1 (2026-05-04T03:02:01", early.Message, StringComparison.Ordinal);
        Assert.Contains("#9999 is outside", late.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_error_for_a_dropped_state_gives_the_oldest_retained_state()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var last = sample.Node.State.Ordering;
        await sample.Journal.SaveSnapshotAsync(NodeStateSnapshot.Of(sample.Node.State), s_none);
        foreach (var stream in new[] { AgentLifecycle.Id(new NodeName("node-a")), Port.Id(SampleNode.Web) })
        {
            var head = await sample.Journal.ReadHeadAsync(stream, s_none);
            await sample.Journal.SaveSnapshotAsync(new Snapshot(stream, head.LastSequenceNr, "x/1", default, "{}"u8.ToArray()), s_none);
        }
        await sample.Journal.CompactAsync(new Retention(TimeSpan.Zero, 0), last, null, SampleNode.Start.AddDays(1), s_none);
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var lost = await Assert.ThrowsAsync<HistoryException>(() => history.StateAtAsync(new EventBound(last - 3, null), s_none));
        var first = await history.StateAtAsync(new EventBound(null, await history.FirstStateTimeAsync(s_none)), s_none);
        var now = await history.StateAtAsync((EventBound?)null, s_none);

        Assert.Contains($"The earliest available state is at #{last}", lost.Message, StringComparison.Ordinal);
        Assert.Equal(last, first.State.Ordering);
        Assert.Equal(2, now.State.Ports.Count);
    }

    [Fact]
    public async Task A_moment_in_a_history_gap_reports_the_gap()
    {
        await using var sample = await SampleJournal.MakeAsync();
        var (from, to) = (SampleNode.Start.AddMinutes(2), SampleNode.Start.AddMinutes(3));
        await sample.Node.HappenAsync(AgentLifecycle.Id(new NodeName("node-a")), "-", 180_005, new NodeEvent.HistoryMissing(from, to, "disk full"));
        await using var history = await NodeHistory.OpenAsync(sample.Path, s_none);

        var inside = await history.FindMomentAsync(new EventBound(null, from.AddSeconds(10)), s_none);
        var before = await history.FindMomentAsync(new EventBound(null, from.AddSeconds(-1)), s_none);
        // The event that reports the gap was written 5 ms later.
        var beforeReport = await history.FindMomentAsync(new EventBound(null, to.AddMilliseconds(4)), s_none);
        var after = await history.FindMomentAsync(new EventBound(null, to.AddMilliseconds(5)), s_none);

        Assert.Equal(new HistoryGap(from, to, "disk full"), inside.Gap);
        Assert.Equal(inside.Gap, beforeReport.Gap);
        Assert.Null(before.Gap);
        Assert.Null(after.Gap);
    }
}
