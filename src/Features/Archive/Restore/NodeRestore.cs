using Fabric.Actors;
using Fabric.CommandLine.Sources;
using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Archive;

/// <summary>Rebuilds a node's files from its segments (archived time slices of its history), so that commands can read them like the originals.</summary>
/// <remarks>
/// A journal can't be replayed across a gap, so each unbroken period gets a folder of its own. Flow records have no such limit, and are all in one file.
/// </remarks>
/// <param name="files">The names of the files to restore.</param>
internal sealed class NodeRestore(string folder, IReadOnlySet<string> files) : IDisposable
{
    private readonly List<RestoredPeriod> _periods = [];
    private readonly Dictionary<string, JournalRestore> _journals = [];
    private TrafficBuilder? _traffic;

    public static IReadOnlySet<string> AllFiles =>
        FeatureJournal.All.Select(journal => journal.FileName).Concat([JournalRecords.NodeJournal, TrafficFile.Name]).ToHashSet();

    public SegmentHeader? LastHeader { get; private set; }

    /// <summary>Whether a segment is usable after those added so far.</summary>
    public bool Accepts(SegmentId id) => id.IsSelfContained || FollowsLast(id);

    public bool FollowsLast(SegmentId id) => LastHeader is not null && id.Follows(LastHeader.Id);

    /// <exception cref="HistoryException">It has an invalid record.</exception>
    /// <exception cref="JournalException">A file can't be written.</exception>
    public void Add(Segment segment)
    {
        if (!FollowsLast(segment.Id))
        {
            FinishJournals();
            var periodFolder = Directory.CreateDirectory(Path.Combine(folder, $"{_periods.Count}"));
            _periods.Add(new RestoredPeriod(Path.Combine(periodFolder.FullName, JournalRecords.NodeJournal), segment.Id.From, segment.Id.To));
        }
        var positions = segment.Header.Journals.Where(position => files.Contains(position.File)).DistinctBy(p => p.File).ToDictionary(p => p.File);
        foreach (var file in positions.Keys.Where(file => !_journals.ContainsKey(file)))
            _journals[file] = new JournalRestore(Path.Combine(Path.GetDirectoryName(_periods[^1].Journal)!, file));
        if (segment.Header.HasFlowRecords && files.Contains(TrafficFile.Name))
            _traffic ??= new TrafficBuilder(Path.Combine(folder, TrafficFile.Name));
        AddRecords(segment, positions);
        foreach (var (file, position) in positions)
            _journals[file].SetEndPosition(position);
        (LastHeader, _periods[^1]) = (segment.Header, _periods[^1] with { To = segment.Id.To });
    }

    /// <param name="until">Periods that begin later only contribute their flow records.</param>
    /// <returns>Oldest first. The flow records are beside the last one's journal.</returns>
    public List<RestoredPeriod> Finish(DateTimeOffset? until)
    {
        FinishJournals();
        _periods.RemoveAll(period => period.From > until);
        if (_traffic is not null && _periods is [.., var last])
        {
            _traffic.Finish(LastHeader!.Id.To);
            _traffic.Dispose();
            File.Move(Path.Combine(folder, TrafficFile.Name), TrafficFile.PathForJournal(last.Journal));
        }
        return _periods;
    }

    public void Dispose()
    {
        _traffic?.Dispose();
        foreach (var journal in _journals.Values)
            journal.Dispose();
    }

    private void AddRecords(Segment segment, Dictionary<string, JournalPosition> positions)
    {
        try
        {
            foreach (var (key, bytes) in segment.Records())
            {
                if (key.Split('/', 2) is not [var file, var rest])
                    continue;
                using var value = new BinaryReader(new MemoryStream(bytes));
                if (file == TrafficFile.Name)
                    _traffic?.Add(rest, value);
                else if (positions.ContainsKey(file))
                    _journals[file].Add(rest, value);
            }
        }
        catch (Exception e) when (e is InvalidDataException or IOException or FormatException or OverflowException or ArgumentException)
        {
            throw new HistoryException($"{segment.Id.Key} has an invalid record; delete it from the history server's storage: {e.Message}", e);
        }
    }

    private void FinishJournals()
    {
        foreach (var journal in _journals.Values)
        {
            journal.Finish();
            journal.Dispose();
        }
        _journals.Clear();
    }
}
