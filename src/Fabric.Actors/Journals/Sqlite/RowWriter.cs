using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Inserts events and snapshots as rows, in the open transaction. <c>pid</c> is the interned persistence id of the stream.</summary>
internal sealed class RowWriter(SqliteConnection connection, JournalRows rows)
{
    private readonly SqliteStatement _event = connection.Prepare($"""
        INSERT INTO event({JournalRows.EventColumns}) VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15)
        """);

    private readonly SqliteStatement _snapshot = connection.Prepare("""
        INSERT OR REPLACE INTO snapshot(pid, sequence_nr, manifest, hlc, crc32c, payload) VALUES(?1, ?2, ?3, ?4, ?5, ?6)
        """);

    public void InsertEvent(EventEnvelope e, long ordering, long pid, long writer)
    {
        _event.Bind(1, ordering).Bind(2, pid).Bind(3, e.SequenceNr).Bind(4, writer).Bind(5, e.CommitId.Incarnation)
            .Bind(6, e.CommitId.Counter).Bind(7, (long)e.Hlc.Bits).Bind(8, e.WallTime.ToUnixTimeMilliseconds())
            .Bind(9, rows.Manifests.Intern(e.Manifest)).Bind(14, e.Crc32C).BindPinned(15, e.Payload);
        if (e.Correlation == CorrelationId.None)
            _event.BindNull(10);
        else
            _event.Bind(10, e.Correlation.Value);
        if (e.Causation is { } cause)
            _event.Bind(11, rows.Streams.Intern(cause.Stream.Value)).Bind(12, cause.SequenceNr);
        else
            _event.BindNull(11).BindNull(12);
        if (e.ObjectRef is { } o)
            _event.Bind(13, JournalRows.TextOf(o));
        else
            _event.BindNull(13);
        _event.Run();
    }

    /// <summary>Replaces a snapshot of the same stream and number.</summary>
    public void InsertSnapshot(Snapshot snapshot, long pid) => _snapshot.Bind(1, pid).Bind(2, snapshot.SequenceNr)
        .Bind(3, rows.Manifests.Intern(snapshot.Manifest)).Bind(4, (long)snapshot.Hlc.Bits)
        .Bind(5, JournalRows.SnapshotChecksum(snapshot)).BindPinned(6, snapshot.Payload).Run();
}
