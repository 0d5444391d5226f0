using Fabric.Messages;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Actors.Tests;

public sealed class RepeatLimiterTests
{
    private static readonly PersistenceId s_stream = new("feature", "a");

    [Theory]
    [InlineData(1, 1, true)]
    [InlineData(3, 500, true)]
    [InlineData(2, 1500, false)]
    [InlineData(int.MaxValue, 1, false)]
    public void Only_a_stream_that_repeats_itself_without_a_pause_is_slowed_and_reported(int cycle, int intervalMs, bool isSlowed)
    {
        var time = new FakeTimeProvider();
        var limiter = new RepeatLimiter(time);
        for (var number = 0; number < 2 * RepeatLimiter.MaxRepeats; number++)
        {
            time.Advance(limiter.WaitAsync(s_stream).IsCompleted ? TimeSpan.FromMilliseconds(intervalMs) : RepeatLimiter.Delay);
            limiter.RecordWrite(s_stream, () => BitConverter.GetBytes(number % cycle));
        }

        Assert.Equal((isSlowed, isSlowed), (!limiter.WaitAsync(s_stream).IsCompleted, limiter.Faults.Any()));
        Assert.True(limiter.WaitAsync(new PersistenceId("other", "a")).IsCompleted);
        time.Advance(2 * RepeatLimiter.Delay);
        Assert.Empty(limiter.Faults);
    }

    [Fact]
    public void Real_changes_between_the_repeats_do_not_hide_a_loop_and_many_in_a_row_end_it()
    {
        var limiter = new RepeatLimiter(new FakeTimeProvider());
        for (var number = 1; number < 2 * RepeatLimiter.MaxRepeats; number++)
            limiter.RecordWrite(s_stream, () => BitConverter.GetBytes(number % 100 == 0 ? number : number % 2));
        Assert.Equal([s_stream], limiter.LoopingStreams);

        for (var number = 1; number <= 20; number++)
            limiter.RecordWrite(s_stream, () => BitConverter.GetBytes(-number));
        Assert.Empty(limiter.LoopingStreams);
    }
}
