using System.Collections.Immutable;

namespace Fabric.Actors;

/// <summary>The journal's only writer: group commits, snapshots and deletions. The table <c>head</c> has each stream's last sequence number.</summary>
/// <remarks>
/// Not thread-safe: <see cref="JournalWriteQueue"/> holds a lock around every call. The appends of a group are independent: if one fails, the group is rolled
/// back and each is retried in its own transaction. A failed COMMIT leaves all outcomes unknown, because the WAL may or may not contain its last frame.
/// </remarks>
internal sealed partial class JournalWriter : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly JournalRows _rows;
    private readonly BatchFeed _feed;
    private readonly SqliteStatement _begin;
    private readonly SqliteStatement _commit;
    private readonly SqliteStatement _newHead;
    private readonly SqliteStatement _moveHead;
    private readonly RowWriter _insert;
    private readonly SqliteStatement _text;
    private readonly Dictionary<long, long> _snapshotNrs = [];
    private long _lastOrdering;
    private volatile int _level;
    private bool _inDoubt;
    private bool _syncing;

    public JournalWriter(SqliteConnection connection, BatchFeed feed)
    {
        _connection = connection;
        _feed = feed;
        _rows = new JournalRows(connection);
        connection.CountLogFrames();
        _begin = connection.Prepare("BEGIN IMMEDIATE");
        _commit = connection.Prepare("COMMIT");
        _newHead = connection.Prepare("""
            INSERT INTO head(last_sequence_nr, writer, incarnation, counter, crc32c, pid) VALUES(?1, ?2, ?3, ?4, ?5, ?6)
            ON CONFLICT(pid) DO NOTHING
            """);
        _moveHead = connection.Prepare("""
            UPDATE head SET last_sequence_nr = ?1, writer = ?2, incarnation = ?3, counter = ?4, crc32c = ?5
            WHERE pid = ?6 AND last_sequence_nr = ?7
            """);
        _insert = new RowWriter(connection, _rows);
        _text = connection.Prepare("""
            INSERT INTO text(id, last_ordering, crc32c, text) VALUES(?1, ?2, ?3, ?4)
            ON CONFLICT(id) DO UPDATE SET last_ordering = excluded.last_ordering WHERE text.text = excluded.text
            """);
        _lastOrdering = StoredLastOrdering();
        _level = JournalFile.LevelOf(connection);
    }

    /// <summary>The journal position of the newest committed event; any thread may read it.</summary>
    public long LastOrdering => Volatile.Read(ref _lastOrdering);

    /// <summary>The highest format level that the file may contain. Thread-safe.</summary>
    public int Level => _level;

    /// <summary>How many frames the write-ahead log held after the last commit.</summary>
    public int FramesInLog => _connection.FramesInLog;

    /// <summary>Commits all appends in one transaction. If the disk fails, their outcomes say so, and nothing is thrown.</summary>
    public void Commit(List<PendingAppend> group)
    {
        try
        {
            ResolveInDoubtCommit();
            SetSynchronous(group.Exists(p => p.Append.Durability == Durability.Synced));
            _begin.Run();
        }
        catch (JournalException e)
        {
            Fail(group, e);
            return;
        }
        if (!TryApply(group, out var error))
        {
            if (group.Count == 1)
                group[0].Outcome = new AppendOutcome.Unknown(error.Message);
            else
                group.ForEach(p => Commit([p]));
            return;
        }
        try
        {
            _commit.Run();
        }
        catch (JournalException e)
        {
            Fail(group, e);
            return;
        }
        Publish(group);
    }

    public void Dispose() => _connection.Dispose();

    public static uint TextChecksum(string text) => Crc32c.Finish(Checksums.AppendText(Crc32c.Start, text));

    public static uint TextChecksum(ReadOnlySpan<byte> utf8) => Crc32c.Finish(Checksums.AppendText(Crc32c.Start, utf8));

    private static long CountAppended(PendingAppend p) => p.Outcome is AppendOutcome.Appended ? p.Append.Events.Length : 0;

    // Runs the transaction's statements between BEGIN and COMMIT. On failure the whole group is rolled back.
    private bool TryApply(List<PendingAppend> group, out JournalException error)
    {
        try
        {
            var next = _lastOrdering + 1;
            foreach (var pending in group)
            {
                pending.Outcome = Apply(pending, next);
                next += CountAppended(pending);
            }
            error = null!;
            return true;
        }
        catch (JournalException e)
        {
            RollBack();
            error = e;
            return false;
        }
    }

    private AppendOutcome Apply(PendingAppend pending, long ordering)
    {
        var append = pending.Append;
        var commit = append.CommitId;
        var stream = append.Stream.Value;
        var pid = _rows.Streams.Intern(stream);
        var writer = _rows.Writers.Intern(commit.Writer);
        var isFirst = append.ExpectedSequenceNr == 0;
        var head = isFirst ? _newHead : _moveHead.Bind(7, append.ExpectedSequenceNr);
        head.Bind(1, append.LastSequenceNr).Bind(2, writer).Bind(3, commit.Incarnation).Bind(4, commit.Counter)
            .Bind(5, JournalRows.HeadChecksum(stream, append.LastSequenceNr, commit))
            .Bind(6, pid)
            .Run();
        if (_connection.Changes == 0)
            return Conflict(pending);
        var first = ordering;
        foreach (var e in append.Events)
            _insert.InsertEvent(e, ordering++, pid, writer);
        foreach (var text in AppendRules.TextsOf(append))
            Intern(pending, text, ordering - 1);
        var snapshot = isFirst ? 0 : SnapshotNr(pid);
        return new AppendOutcome.Appended(new StreamHead(append.Stream, append.LastSequenceNr, commit, snapshot), first);
    }

    private AppendOutcome.Conflict Conflict(PendingAppend pending)
    {
        var head = _rows.ReadHead(pending.Append.Stream);
        return head is { LastSequenceNr: 0, SnapshotSequenceNr: > 0 }
            ? throw pending.Reject(AppendRules.AppendToProjection(head.Stream))
            : new AppendOutcome.Conflict(head);
    }

    // This is the only writer of snapshots, so a cached value is valid until it saves another one.
    private long SnapshotNr(long pid)
    {
        if (_snapshotNrs.TryGetValue(pid, out var snapshot))
            return snapshot;
        if (_snapshotNrs.Count >= NameTable.MaxCached)
            _snapshotNrs.Clear();
        return _snapshotNrs[pid] = _rows.SnapshotNr(pid);
    }

    private void Intern(PendingAppend pending, InternedText text, long ordering)
    {
        _text.Bind(1, text.Id).Bind(2, ordering).Bind(3, TextChecksum(text.Text)).Bind(4, text.Text).Run();
        if (_connection.Changes == 0)
            throw pending.Reject(AppendRules.TextCollision(pending.Append.Stream, text.Id));
    }

    // Advance LastOrdering before checking for the feed's subscribers. One that subscribes in between then finds the batch by reading up to LastOrdering.
    private void Publish(List<PendingAppend> group)
    {
        var first = _lastOrdering + 1;
        Volatile.Write(ref _lastOrdering, _lastOrdering + group.Sum(CountAppended));
        if (!_feed.HasFollowers || first > _lastOrdering)
            return;
        var batch = ImmutableArray.CreateBuilder<EventEnvelope>();
        foreach (var pending in group.Where(p => p.Outcome is AppendOutcome.Appended))
        {
            foreach (var e in pending.Append.Events)
                batch.Add(AppendRules.AsStored(e, first++));
        }
        _feed.Publish(batch.ToImmutable());
    }

    private void Fail(List<PendingAppend> group, JournalException error)
    {
        RollBack();
        foreach (var pending in group)
            pending.Outcome = new AppendOutcome.Unknown(error.Message);
    }

    private void RollBack()
    {
        _inDoubt = true;
        _rows.ClearCaches();
        _snapshotNrs.Clear();
        try
        {
            _connection.Rollback();
        }
        catch (JournalException)
        {
            // The disk is failing. The rollback is retried before the next write.
        }
    }

    // After a failure, reads what the file holds. If the failed commit is there after all, the feed's subscribers get its events now.
    private void ResolveInDoubtCommit()
    {
        if (!_inDoubt)
            return;
        _connection.Rollback();
        var last = StoredLastOrdering();
        if (last > _lastOrdering)
        {
            using var events = _connection.PrepareOnce($"SELECT {JournalRows.EventColumns} FROM event WHERE ordering > ?1 ORDER BY 1");
            events.Bind(1, _lastOrdering);
            var batch = ImmutableArray.CreateBuilder<EventEnvelope>();
            while (events.Step())
                batch.Add(_rows.ReadEvent(events));
            Volatile.Write(ref _lastOrdering, last);
            _feed.Publish(batch.ToImmutable());
        }
        _inDoubt = false;
    }

    private long StoredLastOrdering() => Math.Max(_connection.Query("SELECT max(ordering) FROM event"),
        _connection.Query("SELECT value FROM meta WHERE key = 'last_ordering'"));

    // A commit under FULL syncs the whole log, so it also makes earlier commits under NORMAL durable.
    private void SetSynchronous(bool full)
    {
        if (_syncing == full)
            return;
        _connection.Execute(full ? "PRAGMA synchronous = FULL" : "PRAGMA synchronous = NORMAL");
        _syncing = full;
    }
}

/// <summary>A queued append and its outcome.</summary>
internal sealed class PendingAppend(Append append)
{
    public Append Append { get; } = append;

    /// <summary>Set by the writer.</summary>
    public AppendOutcome? Outcome { get; set; }

    /// <summary>Why the append contradicts what the journal holds. That is the caller's mistake, not the disk's.</summary>
    public JournalException? Rejection { get; private set; }

    public JournalException Reject(JournalException rejection) => Rejection = rejection;

    /// <exception cref="JournalException">The append contradicts what the journal holds.</exception>
    public AppendOutcome Result() => Rejection is { } rejection ? throw rejection : Outcome!;
}
