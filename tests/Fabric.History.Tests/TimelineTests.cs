using Fabric.Messages;

namespace Fabric.History.Tests;

public sealed class TimelineTests
{
    private static readonly CancellationToken s_none = CancellationToken.None;

    [Fact]
    public async Task Each_attempt_shows_the_duration_of_its_stages()
    {
        await using var story = await Story.TellAsync();
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);

        var runs = await new Timelines(history).ListAttemptsAsync(Story.Db, s_none);

        Assert.Equal(["attach", "attach"], runs.Select(r => r.Operation));
        Assert.Equal(["interface: the pod's namespace is gone", null], runs.Select(r => r.Failure));
        Assert.Equal(["requested", "address", "ofport", "flows confirmed", "interface", "port", "ready"], runs[1].Stages.Select(s => s.Name));
        Assert.Equal([0, 2, 2, 5, 7, 8, 9], runs[1].Stages.Select(s => s.Milliseconds));
        Assert.Equal([0, 2, 0, 3, 2, 1, 1], runs[1].Stages.Select(s => s.DurationMs));
        Assert.All(runs, r => Assert.Equal("Pod default/db-0", r.Pod!.ToString()));
    }

    [Fact]
    public async Task An_attempt_is_found_by_its_correlation_id()
    {
        await using var story = await Story.TellAsync();
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);
        var timelines = new Timelines(history);

        Assert.Equal(Story.Db, Assert.Single(await timelines.FindAttachmentsAsync(new CorrelationId("r3"), s_none)));
        Assert.Equal(Story.Web, Assert.Single(await timelines.FindAttachmentsAsync(new CorrelationId("r2"), s_none)));
        Assert.Empty(await timelines.FindAttachmentsAsync(new CorrelationId("r99"), s_none));
    }

    [Fact]
    public async Task An_address_history_lists_owners_and_release_reasons()
    {
        await using var story = await Story.TellAsync();
        await using var history = await NodeHistory.OpenAsync(story.Path, s_none);

        var assignments = await new AddressHistory(history).ListAllocationsAsync(IpAddress.Parse("10.244.1.3"), s_none);

        Assert.Equal([Story.Web, Story.Db, Story.Db], assignments.Select(h => h.Attachment));
        Assert.Equal(["detach requested: CNI DEL", "attachment failed at interface: the pod's namespace is gone", null],
            assignments.Select(h => h.ReleaseReason));
        Assert.Equal(Story.Start.AddMilliseconds(1001), assignments[0].From);
        Assert.Equal(Story.Start.AddMilliseconds(60_013), assignments[0].To);
        Assert.Null(assignments[2].To);
    }
}
