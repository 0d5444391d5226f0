using System.Globalization;
using Fabric.Messages;

namespace Fabric.Actors;

internal sealed partial class JournalWriter
{
    /// <exception cref="JournalException">Nothing was stored, or the snapshot is ahead of its stream.</exception>
    public void SaveSnapshot(Snapshot snapshot) => InTransaction(() =>
    {
        var last = _rows.ReadHead(snapshot.Stream).LastSequenceNr;
        if (last > 0 && snapshot.SequenceNr > last)
            throw AppendRules.SnapshotAhead(snapshot, last);
        var pid = _rows.Streams.Intern(snapshot.Stream.Value);
        _snapshotNrs.Remove(pid);
        if (snapshot.SequenceNr < _rows.SnapshotNr(pid))
            return;
        if (last > 0)
            DropSnapshotsBeforeTheNewest(snapshot.Stream, pid);
        else
            MarkAsProjection(snapshot.Stream.Value, pid);
        _insert.InsertSnapshot(snapshot, pid);
    });

    public void RaiseLevel(int level)
    {
        if (level <= _level)
            return;
        InTransaction(() => JournalFile.SetLevel(_connection, level));
        _level = level;
    }

    /// <summary>Deletes a stream's oldest events; at most <paramref name="limit"/> of them.</summary>
    /// <returns>Whether there are more.</returns>
    /// <exception cref="JournalException">The snapshot does not cover them, or can't be read back.</exception>
    public bool Prune(PersistenceId stream, long through, int limit)
    {
        var more = false;
        InTransaction(() =>
        {
            var snapshot = _rows.ReadSnapshot(stream, long.MaxValue)?.SequenceNr ?? 0;
            if (snapshot < through)
                throw AppendRules.PruneWithoutSnapshot(stream, through, snapshot);
            using var select = _connection.PrepareOnce(
                "SELECT ordering FROM event WHERE pid = ?1 AND sequence_nr <= ?2 ORDER BY sequence_nr LIMIT ?3");
            select.Bind(1, _rows.Streams.Find(stream.Value) ?? 0).Bind(2, through).Bind(3, limit);
            var orderings = new List<long>();
            while (select.Step())
                orderings.Add(select.Int64(0));
            select.Reset();
            Delete(orderings);
            more = orderings.Count == limit;
        });
        return more;
    }

    public void DropEvents(IReadOnlyCollection<long> orderings) => InTransaction(() => Delete(orderings));

    /// <summary>Drops the snapshots of whole-journal projections that are older than a dropped event, except each projection's newest.</summary>
    public void DropProjectionSnapshots() => InTransaction(() => _connection.Execute("""
        DELETE FROM snapshot WHERE pid IN (SELECT pid FROM head WHERE last_sequence_nr = 0)
          AND sequence_nr < (SELECT value FROM meta WHERE key = 'dropped_through')
          AND sequence_nr < (SELECT max(s.sequence_nr) FROM snapshot s WHERE s.pid = snapshot.pid)
        """));

    /// <summary>Stores the retention, so that a copy of the file tells what limited its history.</summary>
    public void RecordCompaction(Retention retention, DateTimeOffset now) => InTransaction(() =>
    {
        using var upsert = _connection.PrepareOnce("INSERT OR REPLACE INTO meta(key, value) VALUES(?1, ?2)");
        upsert.Bind(1, "keep_seconds").Bind(2, (long)retention.Age.TotalSeconds).Run();
        upsert.Bind(1, "keep_bytes").Bind(2, retention.SizeBytes).Run();
        upsert.Bind(1, "compacted_at").Bind(2, now.ToUnixTimeMilliseconds()).Run();
    });

    /// <summary>Drops interned strings, such as flow texts, unless an append has included them again since compaction selected them.</summary>
    public int DropTexts(IReadOnlyCollection<long> ids, long before)
    {
        var dropped = 0;
        InTransaction(() =>
        {
            using var delete = _connection.PrepareOnce("DELETE FROM text WHERE id = ?1 AND last_ordering < ?2");
            foreach (var id in ids)
            {
                delete.Bind(1, id).Bind(2, before).Run();
                dropped += _connection.Changes;
            }
        });
        return dropped;
    }

    /// <summary>Gives free pages back to the file system.</summary>
    /// <returns>Whether there are more.</returns>
    public bool Vacuum(int maxPages)
    {
        var before = _connection.Query("PRAGMA freelist_count");
        if (before == 0)
            return false;
        _connection.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA incremental_vacuum({maxPages})"));
        var after = _connection.Query("PRAGMA freelist_count");
        return after > 0 && after < before;
    }

    private void Delete(IReadOnlyCollection<long> orderings)
    {
        if (orderings.Count == 0)
            return;
        using var delete = _connection.PrepareOnce("DELETE FROM event WHERE ordering = ?1");
        foreach (var ordering in orderings)
            delete.Bind(1, ordering).Run();
        // The newest event may have been deleted, and its position must not be reused.
        RaiseMeta("last_ordering", LastOrdering);
        RaiseMeta("dropped_through", orderings.Max());
    }

    // A stream without events holds the snapshots of a projection of the whole journal. It gets an empty head (the row with a stream's last sequence
    // number), so that every stream with a snapshot has one, and a missing head means damage.
    private void MarkAsProjection(string stream, long pid)
    {
        var noCommit = new CommitId("", 0, 0);
        _newHead.Bind(1, 0).Bind(2, _rows.Writers.Intern("")).Bind(3, 0).Bind(4, 0)
            .Bind(5, JournalRows.HeadChecksum(stream, 0, noCommit)).Bind(6, pid).Run();
    }

    private void RaiseMeta(string key, long value)
    {
        using var upsert = _connection.PrepareOnce(
            "INSERT INTO meta(key, value) VALUES(?1, ?2) ON CONFLICT DO UPDATE SET value = max(value, excluded.value)");
        upsert.Bind(1, key).Bind(2, value).Run();
    }

    // An older snapshot is the fallback if the newest can't be read, so it is dropped only after the newest has been read.
    private void DropSnapshotsBeforeTheNewest(PersistenceId stream, long pid)
    {
        if (_rows.ReadSnapshot(stream, long.MaxValue) is not { } newest)
            return;
        using var delete = _connection.PrepareOnce("DELETE FROM snapshot WHERE pid = ?1 AND sequence_nr < ?2");
        delete.Bind(1, pid).Bind(2, newest.SequenceNr).Run();
    }

    private void InTransaction(Action work)
    {
        ResolveInDoubtCommit();
        SetSynchronous(false);
        _begin.Run();
        try
        {
            work();
            _commit.Run();
        }
        catch
        {
            RollBack();
            throw;
        }
    }
}
