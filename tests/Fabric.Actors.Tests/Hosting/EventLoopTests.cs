namespace Fabric.Actors.Tests;

public sealed class EventLoopTests
{
    [Fact]
    public async Task Await_inside_resumes_on_the_loop()
    {
        await using var loop = NewLoop([]);
        var (before, after) = await loop.RunAsync(async () =>
        {
            var first = Environment.CurrentManagedThreadId;
            await Task.Yield();
            return (first, Environment.CurrentManagedThreadId);
        });
        Assert.Equal(before, after);
        Assert.NotEqual(Environment.CurrentManagedThreadId, before);
    }

    [Fact]
    public async Task Timers_fire_on_the_loop_in_the_order_of_their_last_settings()
    {
        await using var loop = NewLoop([]);
        var fired = await loop.RunAsync(async () =>
        {
            var (names, thread) = (new List<string>(), Environment.CurrentManagedThreadId);
            ITimer? disposedWhileQueued = null;
            using var moved = Start("moved", TimeSpan.FromHours(1));
            using var stopped = Start("stopped", TimeSpan.Zero);
            using var first = EventLoop.SystemTime.CreateTimer(_ => disposedWhileQueued!.Dispose(), null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
            disposedWhileQueued = Start("disposed", TimeSpan.Zero);
            using var second = Start("second", TimeSpan.Zero);
            moved.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
            stopped.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            var lastFired = new TaskCompletionSource();
            using var last = EventLoop.SystemTime.CreateTimer(_ => lastFired.SetResult(), null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
            await lastFired.Task;
            Assert.False(disposedWhileQueued.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan));
            return names;

            ITimer Start(string name, TimeSpan due) => EventLoop.SystemTime.CreateTimer(
                _ => names.Add(Environment.CurrentManagedThreadId == thread ? name : "elsewhere"), null, due, Timeout.InfiniteTimeSpan);
        });

        Assert.Equal(["second", "moved"], fired);
    }

    [Fact]
    public async Task A_periodic_timer_from_another_thread_wakes_a_loop_that_waits_for_a_later_one()
    {
        await using var loop = NewLoop([]);
        using var late = loop.CreateTimer(_ => { }, null, TimeSpan.FromHours(1), Timeout.InfiniteTimeSpan);
        await loop.RunAsync(() => Task.CompletedTask);
        using var ticks = new SemaphoreSlim(0);

        using (loop.CreateTimer(_ => ticks.Release(), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(1)))
        {
            for (var tick = 0; tick < 3; tick++)
                Assert.True(await ticks.WaitAsync(TimeSpan.FromSeconds(30)));
        }
        await loop.RunAsync(() => Task.CompletedTask);
    }

    [Fact]
    public async Task An_exception_propagates_to_the_caller()
    {
        await using var loop = NewLoop([]);
        await Assert.ThrowsAsync<InvalidOperationException>(() => loop.RunAsync(async () =>
        {
            await Task.Yield();
            throw new InvalidOperationException("broken");
        }));
    }

    [Fact]
    public async Task Cancellation_propagates_to_the_caller()
    {
        await using var loop = NewLoop([]);
        using var cancelled = new CancellationTokenSource();
        await cancelled.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => loop.RunAsync(() => Task.FromCanceled(cancelled.Token)));
    }

    [Fact]
    public async Task An_exception_that_escapes_posted_work_is_reported_and_the_loop_goes_on()
    {
        var escaped = new List<Exception>();
        await using var loop = NewLoop(escaped);
        loop.Post(_ => throw new InvalidOperationException("broken"), null);
        Assert.Equal(5, await loop.RunAsync(() => Task.FromResult(5)));
        Assert.Equal("broken", Assert.Single(escaped).Message);
    }

    [Fact]
    public async Task Disposing_runs_what_is_queued_and_drops_what_comes_later()
    {
        var ran = 0;
        var loop = NewLoop([]);
        for (var i = 0; i < 100; i++)
            loop.Post(_ => ran++, null);
        await loop.DisposeAsync();
        loop.Post(_ => ran++, null);
        Assert.Equal(100, ran);
    }

    [Fact]
    public async Task Blocking_on_the_loop_is_refused()
    {
        await using var loop = NewLoop([]);
        Assert.Throws<NotSupportedException>(() => loop.Send(_ => { }, null));
    }

    private static EventLoop NewLoop(List<Exception> escaped) => new("test", escaped.Add);
}
