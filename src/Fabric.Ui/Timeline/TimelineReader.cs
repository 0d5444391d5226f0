using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Timeline;

/// <summary>Reads the timeline's data for the whole cluster: event counts per second, and markers.</summary>
/// <remarks>Shared by all browser sessions, and updated incrementally when journals grow. Thread-safe.</remarks>
internal sealed class TimelineReader(ClusterIndex cluster, DenialMarks denials)
{
    private readonly SemaphoreSlim _lock = new(1);
    private readonly Dictionary<(NodeName, string), (long LastOrdering, ImmutableArray<Mark> Marks)> _marks = [];
    private TimelineData _data = new([], []);
    private ImmutableArray<NodeIndex> _loadedNodes = [];
    private ImmutableArray<Mark> _denialMarks = [];

    /// <param name="Seconds">The seconds with events, oldest first.</param>
    /// <param name="Marks">Oldest first.</param>
    internal sealed record TimelineData(ImmutableArray<EventsInSecond> Seconds, ImmutableArray<Mark> Marks)
    {
        public bool IsEmpty => Seconds.IsEmpty;

        public DateTimeOffset First => DateTimeOffset.FromUnixTimeSeconds(Seconds[0].End - 1);

        public DateTimeOffset Last => DateTimeOffset.FromUnixTimeSeconds(Seconds[^1].End);
    }

    /// <param name="onCounts">Receives the event counts early, before the slower search for markers.</param>
    public async Task<TimelineData> ReadAsync(CancellationToken cancellationToken, Action<TimelineData>? onCounts = null)
    {
        var nodes = await cluster.GetIndexesAsync(cancellationToken);
        if (_loadedNodes != nodes)
            onCounts?.Invoke(new TimelineData(CountPerSecond(nodes, _denialMarks), _data.Marks));
        await _lock.WaitAsync(cancellationToken);
        try
        {
            var denied = await denials.ReadAsync(cancellationToken);
            if (_loadedNodes == nodes && _denialMarks == denied)
                return _data;
            await Task.WhenAll(nodes.Except(_loadedNodes)
                .Select(n => cluster.ThrottleAsync(() => FindMarksAsync(n.Journal, cancellationToken), cancellationToken)));
            var marks = nodes.SelectMany(n => _marks.GetValueOrDefault(n.Journal.Key, (LastOrdering: 0, Marks: [])).Marks
                .Where(m => n.Journal.Covers(m.Time)));
            _data = new TimelineData(CountPerSecond(nodes, denied), [.. marks.Concat(denied).OrderBy(m => m.Time).ThenBy(m => m.Node)]);
            (_loadedNodes, _denialMarks) = (nodes, denied);
            return _data;
        }
        finally
        {
            _lock.Release();
        }
    }

    private async Task FindMarksAsync(NodeJournal journal, CancellationToken cancellationToken)
    {
        (long LastOrdering, ImmutableArray<Mark> Marks) cached;
        lock (_marks)
            cached = _marks.GetValueOrDefault(journal.Key, (0, []));
        try
        {
            var found = await MarkReader.ReadAsync(journal, cached.LastOrdering, cancellationToken);
            lock (_marks)
                _marks[journal.Key] = (journal.History.Extent.LastOrdering, [.. cached.Marks, .. found]);
        }
        catch (JournalException)
        {
            // Skip a damaged journal. The map reports the error.
        }
    }

    private static ImmutableArray<EventsInSecond> CountPerSecond(ImmutableArray<NodeIndex> nodes, ImmutableArray<Mark> denied)
    {
        // Denials are not events, but the timeline must include their times and not collapse them as idle.
        var counts = denied.Select(mark => mark.Time.ToUnixTimeSeconds() + 1).Distinct().ToDictionary(end => end, _ => 0);
        foreach (var second in nodes.SelectMany(n => n.Seconds))
            counts[second.End] = counts.GetValueOrDefault(second.End) + second.Events;
        return [.. counts.Select(s => new EventsInSecond(s.Key, s.Value)).OrderBy(s => s.End)];
    }
}

/// <summary>The number of events in one second, over all journals.</summary>
/// <param name="End">Unix time in seconds.</param>
public readonly record struct EventsInSecond(long End, int Events);
