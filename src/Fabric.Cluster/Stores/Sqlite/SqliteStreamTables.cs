using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The streams' events, heads (last sequence numbers) and snapshots. The caller locks the connection, and writes in a transaction.</summary>
internal sealed class SqliteStreamTables(SqliteConnection connection, JournalRows rows)
{
    public const int EventsPerRead = 500;

    private readonly SqliteStatement _insertHead = connection.Prepare("""
        INSERT INTO head(last_sequence_nr, writer, incarnation, counter, crc32c, pid) VALUES(?1, ?2, ?3, ?4, ?5, ?6)
        """);

    private readonly SqliteStatement _updateHead = connection.Prepare("""
        UPDATE head SET last_sequence_nr = ?1, writer = ?2, incarnation = ?3, counter = ?4, crc32c = ?5 WHERE pid = ?6
        """);

    private readonly SqliteStatement _insert = connection.Prepare($"""
        INSERT INTO event({JournalRows.EventColumns})
        VALUES(NULL, ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14)
        """);

    private readonly SqliteStatement _events = connection.Prepare($"""
        SELECT {JournalRows.EventColumns} FROM event WHERE pid = ?1 AND sequence_nr >= ?2 ORDER BY sequence_nr LIMIT ?3
        """);

    private readonly SqliteStatement _saveSnapshot = connection.Prepare("""
        INSERT OR REPLACE INTO snapshot(pid, sequence_nr, manifest, hlc, crc32c, payload) VALUES(?1, ?2, ?3, ?4, ?5, ?6)
        """);

    private readonly SqliteStatement _dropSnapshots = connection.Prepare("DELETE FROM snapshot WHERE pid = ?1 AND sequence_nr < ?2");

    private readonly SqliteStatement _prune = connection.Prepare("DELETE FROM event WHERE pid = ?1 AND sequence_nr <= ?2");

    public List<EventEnvelope> ReadEvents(PersistenceId stream, long fromSequenceNr)
    {
        var events = new List<EventEnvelope>();
        if (rows.Streams.Find(stream.Value) is not { } pid)
            return events;
        try
        {
            _events.Bind(1, pid).Bind(2, fromSequenceNr).Bind(3, EventsPerRead);
            while (_events.Step())
                events.Add(rows.ReadEvent(_events) with { Ordering = 0 });
            return events;
        }
        finally
        {
            _events.Reset();
        }
    }

    public bool SaveSnapshot(Snapshot snapshot)
    {
        var head = rows.ReadHead(snapshot.Stream);
        if (snapshot.SequenceNr > head.LastSequenceNr)
            throw AppendChecks.SnapshotAhead(snapshot, head.LastSequenceNr);
        if (snapshot.SequenceNr < head.SnapshotSequenceNr)
            return false;
        var pid = rows.Streams.Intern(snapshot.Stream.Value);
        _saveSnapshot.Bind(1, pid).Bind(2, snapshot.SequenceNr).Bind(3, rows.Manifests.Intern(snapshot.Manifest))
            .Bind(4, (long)snapshot.Hlc.Bits).Bind(5, JournalRows.SnapshotChecksum(snapshot)).BindPinned(6, snapshot.Payload).Run();
        // The previous snapshot stays until this one has a successor, because the writer may not have read this one back yet.
        _dropSnapshots.Bind(1, pid).Bind(2, head.SnapshotSequenceNr).Run();
        return true;
    }

    public bool Prune(PersistenceId stream, long through)
    {
        var head = rows.ReadHead(stream);
        if (head.SnapshotSequenceNr < through)
            throw AppendChecks.PruneWithoutSnapshot(stream, through, head.SnapshotSequenceNr);
        if (rows.Streams.Find(stream.Value) is { } pid)
            _prune.Bind(1, pid).Bind(2, through).Run();
        return true;
    }

    public AppendOutcome Apply(Append append)
    {
        var head = rows.ReadHead(append.Stream);
        if (head.LastSequenceNr != append.ExpectedSequenceNr)
            return new AppendOutcome.Conflict(head);
        var commit = append.CommitId;
        var pid = rows.Streams.Intern(append.Stream.Value);
        var writer = rows.Writers.Intern(commit.Writer);
        foreach (var e in append.Events)
            Insert(e, pid, writer);
        UpdateHead(head, append.LastSequenceNr, commit);
        return new AppendOutcome.Appended(
            new StreamHead(append.Stream, append.LastSequenceNr, commit, head.SnapshotSequenceNr), 0);
    }

    public bool Replace(StreamReplacement replacement)
    {
        var snapshot = replacement.Snapshot;
        var head = rows.ReadHead(snapshot.Stream);
        if (!replacement.Expects(head))
            return false;
        UpdateHead(head, snapshot.SequenceNr, replacement.Commit);
        return SaveSnapshot(snapshot) && Prune(snapshot.Stream, snapshot.SequenceNr);
    }

    private void UpdateHead(StreamHead head, long last, CommitId commit) => (head.LastCommitId is null ? _insertHead : _updateHead)
        .Bind(1, last).Bind(2, rows.Writers.Intern(commit.Writer)).Bind(3, commit.Incarnation).Bind(4, commit.Counter)
        .Bind(5, JournalRows.HeadChecksum(head.Stream.Value, last, commit))
        .Bind(6, rows.Streams.Intern(head.Stream.Value))
        .Run();

    private void Insert(EventEnvelope e, long pid, long writer)
    {
        _insert.Bind(1, pid).Bind(2, e.SequenceNr).Bind(3, writer).Bind(4, e.CommitId.Incarnation).Bind(5, e.CommitId.Counter)
            .Bind(6, (long)e.Hlc.Bits).Bind(7, e.WallTime.ToUnixTimeMilliseconds()).Bind(8, rows.Manifests.Intern(e.Manifest))
            .Bind(13, e.Crc32C).BindPinned(14, e.Payload);
        if (e.Correlation == CorrelationId.None)
            _insert.BindNull(9);
        else
            _insert.Bind(9, e.Correlation.Value);
        if (e.Causation is { } cause)
            _insert.Bind(10, rows.Streams.Intern(cause.Stream.Value)).Bind(11, cause.SequenceNr);
        else
            _insert.BindNull(10).BindNull(11);
        if (e.ObjectRef is { } o)
            _insert.Bind(12, JournalRows.TextOf(o));
        else
            _insert.BindNull(12);
        _insert.Run();
    }
}
