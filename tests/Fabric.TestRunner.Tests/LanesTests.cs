using System.Threading.Channels;

namespace Fabric.TestRunner.Tests;

public sealed class LanesTests
{
    [Fact]
    public async Task A_free_lane_takes_the_first_item_that_is_ready()
    {
        var (built, started) = (new TaskCompletionSource(), Channel.CreateUnbounded<char>());
        var ends = "abcd".ToDictionary(name => name, _ => new TaskCompletionSource());

        var run = Lanes.RunAsync(ends.Keys.Select(name => (name, name == 'a' ? built.Task : Task.CompletedTask)), (_, running) => running.Count < 2, name =>
        {
            started.Writer.TryWrite(name);
            return ends[name].Task;
        }, CancellationToken.None);

        Assert.Equal(('b', 'c'), (await started.Reader.ReadAsync(), await started.Reader.ReadAsync()));
        built.SetResult();
        Assert.Equal(0, started.Reader.Count);
        ends['b'].SetResult();
        Assert.Equal('a', await started.Reader.ReadAsync());
        ends['a'].SetResult();
        Assert.Equal('d', await started.Reader.ReadAsync());
        ends['c'].SetResult();
        Assert.False(run.IsCompleted);
        ends['d'].SetResult();
        await run;
    }

    [Fact]
    public void Guests_get_half_of_the_processors_and_other_parts_take_their_places_afterwards()
    {
        var capacity = new Capacity(2, IsShared: true);

        Assert.True(capacity.Admits(Lane.Guest, [Lane.Host, Lane.Host]));
        Assert.False(capacity.Admits(Lane.Guest, [Lane.Guest]));
        Assert.False(capacity.Admits(Lane.Host, [Lane.Guest, Lane.Host, Lane.Host]));
        Assert.True(capacity.Admits(Lane.Host, [Lane.Host, Lane.Host]));
    }

    [Fact]
    public void A_part_with_a_guest_runs_its_other_jobs_at_the_normal_priority()
    {
        var (onHost, inGuest) = (Jobs.OnHost(Jobs.EndToEnd), Jobs.InGuest(Jobs.KernelTests));
        var part = new Part("both", TimeSpan.FromMinutes(1), onHost, inGuest);

        Assert.Equal(Lane.Guest, part.Lane);
        Assert.Equal([Lane.Host, Lane.Guest], part.Jobs.Select(part.PriorityOf));
    }

    [Fact]
    public async Task A_run_that_is_stopped_starts_nothing_more_and_waits_for_what_runs()
    {
        using var stop = new CancellationTokenSource();
        var (end, started) = (new TaskCompletionSource(), 0);
        var run = Lanes.RunAsync([(1, Task.CompletedTask), (2, Task.CompletedTask)], (_, running) => running.Count == 0, item =>
        {
            started = item;
            return end.Task;
        }, stop.Token);

        await stop.CancelAsync();
        Assert.False(run.IsCompleted);
        end.SetResult();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run);
        Assert.Equal(1, started);
    }
}
