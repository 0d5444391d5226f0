using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>A read-only connection. It sees a consistent snapshot of the file for as long as its transaction lasts.</summary>
internal sealed partial class JournalReader : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly SqliteStatement _begin;
    private readonly SqliteStatement _commit;
    private readonly SqliteStatement _text;
    private readonly SqliteStatement _candidates;

    public JournalReader(SqliteConnection connection)
    {
        _connection = connection;
        Rows = new JournalRows(connection);
        _begin = connection.Prepare("BEGIN");
        _commit = connection.Prepare("COMMIT");
        ByStream = connection.Prepare(
            $"SELECT {JournalRows.EventColumns} FROM event WHERE pid = ?1 AND sequence_nr >= ?2 ORDER BY sequence_nr");
        ByOrdering = connection.Prepare(
            $"SELECT {JournalRows.EventColumns} FROM event WHERE ordering >= ?1 ORDER BY ordering");
        _text = connection.Prepare("SELECT text, crc32c FROM text WHERE id = ?1");
        _candidates = connection.Prepare("""
            SELECT ordering, pid, sequence_nr, wall_time, length(payload) FROM event WHERE ordering > ?1 ORDER BY ordering LIMIT ?2
            """);
    }

    public JournalRows Rows { get; }

    public SqliteStatement ByStream { get; }

    public SqliteStatement ByOrdering { get; }

    /// <summary>The journal's format version.</summary>
    public int Level => JournalFile.LevelOf(_connection);

    public long PageBytes => _connection.Query("PRAGMA page_size");

    public long SizeBytes => _connection.Query("PRAGMA page_count") * PageBytes;

    public long UsedBytes => SizeBytes - _connection.Query("PRAGMA freelist_count") * PageBytes;

    public long LastOrdering =>
        Math.Max(_connection.Query("SELECT max(ordering) FROM event"), ReadMeta("last_ordering"));

    public long FirstOrdering => _connection.Query("SELECT min(ordering) FROM event");

    public long DroppedThrough => ReadMeta("dropped_through");

    public void Begin() => _begin.Run();

    /// <summary>Begins a transaction here and in another reader of the file, so that both see the same state of it.</summary>
    public void BeginOnSameSnapshot(JournalReader other, CancellationToken cancellationToken)
    {
        // A transaction's snapshot is fixed by its first read. If a commit came between the two first reads, restart both transactions.
        for (var before = DataVersion; ; before = DataVersion)
        {
            cancellationToken.ThrowIfCancellationRequested();
            other.Begin();
            _ = other.DataVersion;
            Begin();
            if (DataVersion == before)
                return;
            End();
            other.End();
        }
    }

    public void End()
    {
        if (_connection.InTransaction)
            _commit.Run();
    }

    public JournalExtent ReadExtent()
    {
        var first = FirstOrdering;
        return new JournalExtent(first, TimeOf(first), LastOrdering, TimeOf(_connection.Query("SELECT max(ordering) FROM event")),
            DroppedThrough, SizeBytes)
        {
            CompactedAt = ReadMeta("compacted_at") is > 0 and var at ? DateTimeOffset.FromUnixTimeMilliseconds(at) : null,
        };
    }

    public void ReadTexts(IReadOnlyCollection<long> ids, ImmutableDictionary<long, string>.Builder found)
    {
        foreach (var id in ids)
        {
            if (_text.Bind(1, id).Step())
            {
                var text = _text.Text(0);
                if (JournalWriter.TextChecksum(text) != (uint)_text.Int64(1))
                    throw Rows.Damaged($"text {id} does not match its checksum");
                found[id] = text;
            }
            _text.Reset();
        }
    }

    /// <summary>The next events after a journal position, with what compaction needs to know of them.</summary>
    public List<CompactionCandidate> CompactionCandidates(long after, int limit)
    {
        var found = new List<CompactionCandidate>(limit);
        var covered = new Dictionary<long, long>();
        _candidates.Bind(1, after).Bind(2, limit);
        while (_candidates.Step())
        {
            var pid = _candidates.Int64(1);
            if (!covered.TryGetValue(pid, out var snapshot))
                covered[pid] = snapshot = Rows.SnapshotNr(pid);
            found.Add(new CompactionCandidate(_candidates.Int64(0), pid, _candidates.Int64(2) <= snapshot,
                DateTimeOffset.FromUnixTimeMilliseconds(_candidates.Int64(3)), _candidates.Int64(4)));
        }
        _candidates.Reset();
        return found;
    }

    /// <summary>The ids, greater than <paramref name="after"/>, of interned strings that were last used before a journal position.</summary>
    public List<long> StaleTexts(long after, long before, int limit)
    {
        using var select = _connection.PrepareOnce(
            "SELECT id FROM text WHERE id > ?1 AND last_ordering < ?2 ORDER BY id LIMIT ?3");
        select.Bind(1, after).Bind(2, before).Bind(3, limit);
        var found = new List<long>();
        while (select.Step())
            found.Add(select.Int64(0));
        return found;
    }

    public void Dispose() => _connection.Dispose();

    /// <summary>A number that changes with every commit of another connection (sqlite.org/pragma.html#pragma_data_version).</summary>
    private long DataVersion => _connection.Query("PRAGMA data_version");

    private long ReadMeta(string key)
    {
        using var select = _connection.PrepareOnce("SELECT value FROM meta WHERE key = ?1");
        return select.Bind(1, key).Scalar() ?? 0;
    }

    private DateTimeOffset? TimeOf(long ordering)
    {
        using var select = _connection.PrepareOnce("SELECT wall_time FROM event WHERE ordering = ?1");
        return select.Bind(1, ordering).Scalar() is { } time ? DateTimeOffset.FromUnixTimeMilliseconds(time) : null;
    }

    /// <param name="isWanted">Takes a text's id, and the position of the last append that included it.</param>
    public IEnumerable<StoredText> Texts(Func<long, long, bool> isWanted)
    {
        using var select = _connection.PrepareOnce("SELECT id, text, crc32c, last_ordering FROM text ORDER BY id");
        while (select.Step())
        {
            if (isWanted(select.Int64(0), select.Int64(3)) && select.Text(1) is var text)
                yield return new StoredText(new(select.Int64(0), text), select.Int64(3), JournalWriter.TextChecksum(text) == (uint)select.Int64(2));
        }
    }

    /// <summary>The snapshots of the whole journal's state in a range of positions. Damaged ones are skipped, because replay can rebuild them.</summary>
    public IEnumerable<Snapshot> StateSnapshots(long after, long through)
    {
        using var select = _connection.PrepareOnce($"SELECT pid, sequence_nr FROM snapshot WHERE pid IN ({ProjectionIdsSql})");
        while (select.Step())
        {
            if (select.Int64(1) is var number && number > after && number <= through
                && Rows.StreamOf(select.Int64(0)) is { } projection && TryReadSnapshot(projection, number) is { } snapshot)
                yield return snapshot;
        }
    }

    private Snapshot? TryReadSnapshot(PersistenceId projection, long number)
    {
        try
        {
            return Rows.ReadSnapshot(projection, number);
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            return null;
        }
    }
}
