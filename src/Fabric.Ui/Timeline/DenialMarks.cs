using System.Collections.Immutable;
using System.Diagnostics;
using Fabric.FlowRecords;
using Fabric.Ui.Journals;
using Fabric.Ui.Map;
using Fabric.Ui.Traffic;

namespace Fabric.Ui.Timeline;

/// <summary>Builds a timeline marker for each minute in which policies denied connections. Not thread-safe.</summary>
internal sealed class DenialMarks(JournalSource journals, TrafficSource traffic)
{
    private ImmutableArray<Mark> _marks = [];
    private long? _lastReadTimestamp;

    /// <returns>The same array as long as the marks stay the same.</returns>
    public async Task<ImmutableArray<Mark>> ReadAsync(CancellationToken cancellationToken)
    {
        if (_lastReadTimestamp is { } read && (!journals.IsLive || Stopwatch.GetElapsedTime(read) < TrafficSource.RefreshInterval / 2))
            return _marks;
        var since = journals.Nodes.Min(n => n.History.Extent.FirstTime!.Value);
        var denials = (await traffic.ReadAsync(
            new TrafficQuery(since, null, TrafficFilter.All) { Limit = 0, IncludeDenials = true }, cancellationToken)).Denials;
        ImmutableArray<Mark> marks =
        [
            .. from denial in denials
               group denial by denial.Minute.Last.UtcTicks / TimeSpan.TicksPerMinute into minute
               let count = (int)Math.Clamp(minute.Sum(d => d.Minute.Connections), 1, int.MaxValue)
               select new Mark(minute.Max(d => d.Minute.Last), MarkKind.Denial, minute.MaxBy(d => d.Minute.Connections).Node, 0,
                   $"{MapGroup.FormatCount(count, "connection")} denied"),
        ];
        _lastReadTimestamp = Stopwatch.GetTimestamp();
        return marks.SequenceEqual(_marks) ? _marks : _marks = marks;
    }
}
