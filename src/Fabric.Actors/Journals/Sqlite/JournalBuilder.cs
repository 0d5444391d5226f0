using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Writes a part of a journal into a new file, for reading: events keep their positions and sequence numbers, and may be added in any order.</summary>
/// <remarks>
/// A stream whose first events are omitted gets a placeholder snapshot, so that it does not look damaged (docs/journal-format.md, copies).
/// </remarks>
public sealed class JournalBuilder : IDisposable
{
    /// <summary>The manifest of a placeholder snapshot, which has no state.</summary>
    private const string PlaceholderManifest = "left-out/1";

    private readonly SqliteConnection _connection;
    private readonly JournalRows _rows;
    private readonly RowWriter _insert;
    private readonly SqliteStatement _text, _head;
    private readonly Dictionary<PersistenceId, (long First, long Last, CommitId Commit)> _streams = [];

    /// <exception cref="JournalException">The file can't be created.</exception>
    public JournalBuilder(string path)
    {
        _connection = JournalFile.OpenCopy(Path.GetFullPath(path));
        _rows = new JournalRows(_connection);
        _insert = new RowWriter(_connection, _rows);
        _text = _connection.Prepare("INSERT INTO text VALUES(?1, ?2, ?3, ?4) ON CONFLICT DO UPDATE SET last_ordering = max(last_ordering, ?2)");
        _head = _connection.Prepare($"INSERT OR IGNORE INTO head(pid, {JournalRows.HeadColumns}) VALUES(?1, ?2, ?3, ?4, ?5, ?6)");
        _connection.Execute("BEGIN IMMEDIATE");
    }

    /// <param name="lastOrdering">The position of the last append that included the text.</param>
    /// <param name="isIntact">A damaged text never gets a valid checksum.</param>
    public void AddText(InternedText text, long lastOrdering, bool isIntact = true)
    {
        var checksum = JournalWriter.TextChecksum(text.Text);
        _text.Bind(1, text.Id).Bind(2, lastOrdering).Bind(3, isIntact ? checksum : ~checksum).Bind(4, text.Text).Run();
    }

    public void AddEvent(EventEnvelope e)
    {
        _insert.InsertEvent(e, e.Ordering, _rows.Streams.Intern(e.Stream.Value), _rows.Writers.Intern(e.CommitId.Writer));
        var (first, last, commit) = _streams.GetValueOrDefault(e.Stream, (e.SequenceNr, e.SequenceNr, e.CommitId));
        _streams[e.Stream] = e.SequenceNr > last ? (first, e.SequenceNr, e.CommitId) : (Math.Min(first, e.SequenceNr), last, commit);
    }

    /// <summary>Adds a snapshot of the whole journal's state.</summary>
    public void AddState(Snapshot state)
    {
        _insert.InsertSnapshot(state, _rows.Streams.Intern(state.Stream.Value));
        WriteHead(state.Stream, 0, new CommitId("", 0, 0));
    }

    /// <param name="level">The <see cref="FormatLevel"/> of the original.</param>
    public void Finish(int level, long droppedThrough, long lastOrdering)
    {
        // Only streams with a copied event get a head row (last sequence number and commit).
        // Otherwise the heads of a year's deleted pods would make up most of a one-hour copy.
        foreach (var (stream, (first, last, commit)) in _streams)
        {
            WriteHead(stream, last, commit);
            if (first > 1)
                _insert.InsertSnapshot(new Snapshot(stream, first - 1, PlaceholderManifest, default, "{}"u8.ToArray()), _rows.Streams.Intern(stream.Value));
        }
        JournalFile.SetLevel(_connection, level);
        _connection.Prepare("INSERT INTO meta VALUES('last_ordering', ?1), ('dropped_through', ?2)").Bind(1, lastOrdering).Bind(2, droppedThrough).Run();
        _connection.Execute("COMMIT");
        JournalFile.FinishCopy(_connection);
    }

    public void Dispose() => _connection.Dispose();

    private void WriteHead(PersistenceId stream, long last, CommitId commit) =>
        _head.Bind(1, _rows.Streams.Intern(stream.Value)).Bind(2, last).Bind(3, _rows.Writers.Intern(commit.Writer)).Bind(4, commit.Incarnation)
            .Bind(5, commit.Counter).Bind(6, JournalRows.HeadChecksum(stream.Value, last, commit)).Run();
}
