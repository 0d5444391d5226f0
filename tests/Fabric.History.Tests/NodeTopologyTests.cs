using System.Text;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Tests;
using Fabric.Node.Tests;

namespace Fabric.History.Tests;

/// <summary>The index must agree with a plain fold of all events.</summary>
public sealed class NodeTopologyTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(23)]
    public async Task Each_moment_equals_a_full_replay_wherever_the_snapshots_are(int snapshotEvery)
    {
        await using var story = await Story.TellAsync();
        await story.ContinueAsync();
        await SaveSnapshotsAsync(story, snapshotEvery);
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);

        await AssertAgreesAsync(history, await NodeTopology.ReadAsync(history, new SharedDecoder(), null, s_none));
    }

    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(23)]
    public async Task An_index_with_filled_caches_is_extended_when_the_journal_grows(int snapshotEvery)
    {
        var tunnels = new SharedDecoder();
        await using var story = await Story.TellAsync();
        await using var shorter = await NodeHistory.OpenAsync(story.Path, s_none);
        var earlier = await NodeTopology.ReadAsync(shorter, tunnels, null, s_none);
        await AssertAgreesAsync(shorter, earlier);

        await story.ContinueAsync();
        await SaveSnapshotsAsync(story, snapshotEvery);
        await using var longer = await NodeHistory.OpenAsync(story.Path, s_none);
        var later = await NodeTopology.ReadAsync(longer, tunnels, earlier, s_none);

        await AssertAgreesAsync(longer, later);
        Assert.Equal(longer.Extent.LastOrdering, later.Seconds.Sum(second => second.Events));
    }

    [Fact]
    public async Task Each_moment_of_a_random_journal_with_all_formats_equals_a_full_replay()
    {
        var features = NodeEventSamples.All.Where(sample => sample.Value is IObservedEvent).ToArray();
        for (var seed = 1; seed <= TestTier.Cases(10); seed++)
        {
            var (random, at) = (new Random(seed), Story.Start);
            await using var journal = new WrittenJournal(new NodeName("node-a"));
            for (var left = 60; left > 0; left--)
            {
                var (name, e) = features[random.Next(features.Length)];
                await journal.HappenAsync(ClusterObserver.Id(((IObservedEvent)e).Source), at = at.AddMilliseconds(random.Next(2000)), e,
                    stored: EventFixtures.Stored(name));
                if (random.Next(25) == 0)
                    await journal.SaveSnapshotAsync(NodeStateSnapshot.Of(journal.State));
            }
            await using var history = await NodeHistory.OpenAsync(journal.Path, s_none);

            await AssertAgreesAsync(history, await NodeTopology.ReadAsync(history, new SharedDecoder(), null, s_none));
        }
    }

    [Fact]
    public async Task A_moment_whose_events_were_dropped_is_unknown()
    {
        await using var sample = await SampleJournal.MakeAsync();
        await using var whole = await NodeHistory.OpenAsync(sample.Path, s_none);
        var scannedBefore = await NodeTopology.ReadAsync(whole, new SharedDecoder(), null, s_none);
        var last = sample.Node.State.Ordering;
        await sample.Journal.SaveSnapshotAsync(NodeStateSnapshot.Of(sample.Node.State), s_none);
        foreach (var stream in new[] { AgentLifecycle.Id(new NodeName("node-a")), Port.Id(SampleNode.Web) })
        {
            var head = await sample.Journal.ReadHeadAsync(stream, s_none);
            await sample.Journal.SaveSnapshotAsync(new Snapshot(stream, head.LastSequenceNr, "x/1", default, "{}"u8.ToArray()), s_none);
        }
        await sample.Journal.CompactAsync(new Retention(TimeSpan.Zero, 0), last, null, SampleNode.Start.AddDays(1), s_none);
        await using var compacted = await NodeHistory.OpenAsync(sample.Path, s_none);
        var scannedAfter = await NodeTopology.ReadAsync(compacted, new SharedDecoder(), null, s_none);

        Assert.Null(await scannedBefore.StateAtAsync(last - 3, s_none));
        Assert.Null(await scannedAfter.StateAtAsync(last - 3, s_none));
        Assert.Equal(Describe(sample.Node.State), Describe((await scannedAfter.StateAtAsync(last, s_none))!));
    }

    private static async Task SaveSnapshotsAsync(Story story, int every)
    {
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);
        for (long ordering = every; ordering <= history.Extent.LastOrdering; ordering += every)
            await story.SaveSnapshotAsync((await history.StateAtAsync(new EventBound(ordering, null), s_none)).State);
    }

    /// <summary>Queries every moment in random order, because each query fills caches that later ones use.</summary>
    private static async Task AssertAgreesAsync(NodeHistory history, NodeTopology places)
    {
        var orderings = Enumerable.Range(1, (int)history.Extent.LastOrdering).ToArray();
        new Random(40).Shuffle(orderings);
        foreach (var ordering in orderings)
        {
            var folded = await history.StateAtAsync(new EventBound(ordering, null), s_none);
            Assert.Equal(Describe(folded.State), Describe((await places.StateAtAsync(ordering, s_none))!));
        }
    }

    /// <summary>The whole state except the parts that the index omits by design, so that new features are compared too.</summary>
    private static string Describe(NodeState state) => Encoding.UTF8.GetString(NodeStateSnapshot.Of(state with
    {
        Flows = NodeState.Initial.Flows, Drift = null, Pools = NodeState.Initial.Pools, Ordering = 0, Hlc = default,
        Bridge = NodeState.Initial.Bridge with { Configured = state.Bridge.Configured },
    }).Payload.Span);
}
