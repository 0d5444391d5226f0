using System.Collections.Immutable;
using Fabric.Ui.Timeline;

namespace Fabric.Ui.Tests.Timeline;

public sealed class TimelineColumnTests
{
    private static readonly DateTimeOffset s_midnight = new(2026, 5, 4, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Columns_are_contiguous_and_count_every_event(bool folds)
    {
        var seconds = Seconds(0, 1, 5, 3600, 3601, 86_399);

        var columns = TimelineColumn.Divide(seconds, s_midnight, s_midnight.AddDays(1), 100, folds);

        Assert.Equal((s_midnight, s_midnight.AddDays(1)), (columns[0].From, columns[^1].To));
        Assert.All(columns.Zip(columns.Skip(1)), pair => Assert.Equal(pair.First.To, pair.Second.From));
        Assert.Equal(6, columns.Sum(c => c.Events));
    }

    [Fact]
    public void Idle_time_takes_one_column_however_long_it_is()
    {
        var seconds = Seconds(0, 86_399);

        var columns = TimelineColumn.Divide(seconds, s_midnight, s_midnight.AddDays(1), 100, collapseIdle: true);

        var idle = Assert.Single(columns, c => c.IsCollapsed);
        Assert.True(idle.To - idle.From > TimeSpan.FromHours(23));
        Assert.True(columns.Length > 50, "the two busy moments share the rest");
    }

    /// <summary>One event in each of these seconds of the day.</summary>
    private static ImmutableArray<EventsInSecond> Seconds(params int[] seconds) =>
        [.. seconds.Select(s => new EventsInSecond(s_midnight.ToUnixTimeSeconds() + s + 1, 1))];
}
