using System.Collections.Immutable;

namespace Fabric.Ui.Timeline;

/// <summary>One time bucket of the timeline. All columns are drawn equally wide.</summary>
/// <param name="From">The start time.</param>
/// <param name="To">The end time, and the start of the next column. Selecting the column shows the state at this time.</param>
/// <param name="Events">How many events there were in all journals.</param>
/// <param name="IsCollapsed">Whether the column is a collapsed idle period, which is longer than a normal column.</param>
public sealed record TimelineColumn(DateTimeOffset From, DateTimeOffset To, long Events, bool IsCollapsed)
{
    /// <summary>Divides a time range into columns.</summary>
    /// <param name="seconds">All seconds with events, oldest first.</param>
    /// <param name="targetCount">The approximate number of columns.</param>
    /// <param name="collapseIdle">Whether to collapse each idle period into one column.</param>
    public static ImmutableArray<TimelineColumn> Divide(
        ImmutableArray<EventsInSecond> seconds, DateTimeOffset from, DateTimeOffset to, int targetCount, bool collapseIdle)
    {
        var (first, end) = (from.ToUnixTimeSeconds(), Math.Max(to.ToUnixTimeSeconds(), from.ToUnixTimeSeconds() + 1));
        var periods = collapseIdle ? BusyPeriods(seconds, first, end, Math.Max(30, (end - first) / 60)) : [(first, end)];
        var width = Math.Max(1, (periods.Sum(s => s.End - s.First) + targetCount - 1) / targetCount);
        var columns = ImmutableArray.CreateBuilder<TimelineColumn>();
        var next = FirstIndexAfter(seconds, first);
        var at = first;
        foreach (var (begin, until) in periods.Append((end, end)))
        {
            if (begin > at)
                Add(begin, isCollapsed: true);
            while (at < until)
                Add(Math.Min(at + width, until), isCollapsed: false);
        }
        return columns.ToImmutable();

        void Add(long until, bool isCollapsed)
        {
            var events = 0L;
            for (; next < seconds.Length && seconds[next].End <= until; next++)
                events += seconds[next].Events;
            columns.Add(new TimelineColumn(DateTimeOffset.FromUnixTimeSeconds(at), DateTimeOffset.FromUnixTimeSeconds(until), events, isCollapsed));
            at = until;
        }
    }

    /// <summary>Finds the periods with events, plus a margin. Periods less than <paramref name="idle"/> seconds apart are merged.</summary>
    private static List<(long First, long End)> BusyPeriods(ImmutableArray<EventsInSecond> seconds, long first, long end, long idle)
    {
        var periods = new List<(long First, long End)>();
        var margin = idle / 6;
        for (var i = FirstIndexAfter(seconds, first); i < seconds.Length && seconds[i].End <= end; i++)
        {
            var second = seconds[i].End - 1;
            var (begin, until) = (Math.Max(first, second - margin), Math.Min(end, second + 1 + margin));
            if (periods.Count > 0 && begin - periods[^1].End < idle)
                periods[^1] = (periods[^1].First, until);
            else
                periods.Add((begin, until));
        }
        return periods;
    }

    private static int FirstIndexAfter(ImmutableArray<EventsInSecond> seconds, long first)
    {
        var (low, high) = (0, seconds.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = seconds[middle].End <= first ? (middle + 1, high) : (low, middle);
        }
        return low;
    }
}
