using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Reads events, snapshots and heads (each stream's last sequence number and commit) from their rows, and checks each against its checksum.</summary>
/// <remarks>Belongs to its connection and to one thread at a time. A <c>pid</c> is the number that stands for a stream's persistence id in the file.</remarks>
internal sealed class JournalRows
{
    public const string EventColumns = "ordering, pid, sequence_nr, writer, incarnation, counter, hlc, wall_time, manifest, "
        + "correlation, cause_pid, cause_nr, object, crc32c, payload";

    public const string HeadColumns = "last_sequence_nr, writer, incarnation, counter, crc32c";

    private readonly SqliteConnection _connection;
    private readonly SqliteStatement _head;
    private readonly SqliteStatement _snapshotNr;
    private readonly SqliteStatement _anyEvent;
    private readonly SqliteStatement _snapshot;
    private readonly Dictionary<long, PersistenceId> _streams = [];

    /// <param name="streamPrefix">The prefix of each stream's name in the file.</param>
    public JournalRows(SqliteConnection connection, string streamPrefix = "")
    {
        _connection = connection;
        Streams = new NameTable(connection, "persistence_id", streamPrefix);
        Manifests = new NameTable(connection, "manifest");
        Writers = new NameTable(connection, "writer");
        _head = connection.Prepare($"SELECT {HeadColumns} FROM head WHERE pid = ?1");
        _snapshotNr = connection.Prepare("SELECT max(sequence_nr) FROM snapshot WHERE pid = ?1");
        _anyEvent = connection.Prepare("SELECT 1 FROM event WHERE pid = ?1 LIMIT 1");
        _snapshot = connection.Prepare("""
            SELECT sequence_nr, manifest, hlc, crc32c, payload FROM snapshot
            WHERE pid = ?1 AND sequence_nr <= ?2 ORDER BY sequence_nr DESC LIMIT 1
            """);
    }

    public NameTable Streams { get; }

    public NameTable Manifests { get; }

    public NameTable Writers { get; }

    public static uint HeadChecksum(string stream, long last, CommitId commit) =>
        HeadChecksum(Checksums.AppendText(Crc32c.Start, stream), last, commit);

    public static uint SnapshotChecksum(Snapshot snapshot) =>
        SnapshotChecksum(snapshot.Stream, snapshot.SequenceNr, snapshot.Manifest, snapshot.Hlc, snapshot.Payload.Span);

    public static uint SnapshotChecksum(PersistenceId stream, long sequenceNr, string manifest, Hlc hlc, ReadOnlySpan<byte> payload)
    {
        var crc = Checksums.AppendText(Crc32c.Start, stream.Value);
        crc = Checksums.AppendNumber(crc, sequenceNr);
        crc = Checksums.AppendText(crc, manifest);
        crc = Checksums.AppendNumber(crc, (long)hlc.Bits);
        return Crc32c.Finish(Crc32c.Append(crc, payload));
    }

    public StreamHead ReadHead(PersistenceId stream)
    {
        if (Streams.Find(stream.Value) is not { } pid)
            return StreamHead.Empty(stream);
        try
        {
            if (!_head.Bind(1, pid).Step())
                return IsWritten(pid)
                    ? throw Damaged($"{stream} has events or snapshots and no head")
                    : StreamHead.Empty(stream);
            var (last, commit) = (_head.Int64(0), ReadHeadCommit(_head));
            return IsHeadIntact(_head, Checksums.AppendText(Crc32c.Start, stream.Value))
                ? new StreamHead(stream, last, last > 0 ? commit : null, SnapshotNr(pid))
                : throw Damaged($"the head of {stream} (last sequence number {last}, commit {commit}) does not match its checksum");
        }
        finally
        {
            _head.Reset();
        }
    }

    /// <summary>Whether a row of <see cref="HeadColumns"/> matches its checksum.</summary>
    /// <param name="streamChecksum">The partial checksum of the stream's name.</param>
    public bool IsHeadIntact(SqliteStatement row, uint streamChecksum) =>
        (uint)row.Int64(4) == HeadChecksum(streamChecksum, row.Int64(0), ReadHeadCommit(row));

    public long SnapshotNr(long pid) => _snapshotNr.Bind(1, pid).Scalar() ?? 0;

    public Snapshot? ReadSnapshot(PersistenceId stream, long through)
    {
        if (Streams.Find(stream.Value) is not { } pid)
            return null;
        try
        {
            if (!_snapshot.Bind(1, pid).Bind(2, through).Step())
                return null;
            var manifest = Manifests.NameOf(_snapshot.Int64(1));
            var snapshot = new Snapshot(stream, _snapshot.Int64(0), manifest ?? "", new Hlc((ulong)_snapshot.Int64(2)),
                _snapshot.Utf8(4).ToArray());
            return SnapshotChecksum(snapshot) == (uint)_snapshot.Int64(3)
                ? snapshot
                : throw Damaged($"the snapshot of {stream} at {snapshot.SequenceNr} does not match its checksum");
        }
        finally
        {
            _snapshot.Reset();
        }
    }

    /// <summary>The event in the current row of a statement that selects <see cref="EventColumns"/>.</summary>
    /// <exception cref="JournalException">The row is damaged; the message names file, ordering, stream and sequence number.</exception>
    public EventEnvelope ReadEvent(SqliteStatement row)
    {
        var e = ReadUnverifiedEvent(row);
        return e.IsIntact ? e : throw Damaged($"event at ordering {e.Ordering} ({e.Stream}#{e.SequenceNr}) does not match its "
            + $"checksum: stored {e.Crc32C:x8}, computed {e.Checksum():x8}");
    }

    /// <summary>Reads the event as <see cref="ReadEvent"/> does, without comparing its checksum.</summary>
    /// <exception cref="JournalException">The row can't be read as an event.</exception>
    public EventEnvelope ReadUnverifiedEvent(SqliteStatement row)
    {
        var ordering = row.Int64(0);
        var sequenceNr = row.Int64(2);
        var found = StreamOf(row.Int64(1));
        if (found is not { } stream)
            throw Damaged($"event at ordering {ordering} names stream number {row.Int64(1)}, which is not known");
        try
        {
            return new EventEnvelope
            {
                Stream = stream,
                SequenceNr = sequenceNr,
                CommitId = ReadCommit(row),
                Hlc = new Hlc((ulong)row.Int64(6)),
                WallTime = DateTimeOffset.FromUnixTimeMilliseconds(row.Int64(7)),
                Manifest = ReadManifest(row),
                Correlation = ReadCorrelation(row),
                Causation = ReadCause(row),
                ObjectRef = ReadObjectRef(row),
                Crc32C = (uint)row.Int64(13),
                Payload = row.Utf8(14).ToArray(),
                Ordering = ordering,
            };
        }
        catch (Exception e) when (e is JsonException or ArgumentOutOfRangeException)
        {
            throw Damaged($"event at ordering {ordering} ({stream}#{sequenceNr}) can't be read: {e.Message}", e);
        }
    }

    /// <summary>Whether the event in the current row matches its checksum, without making an envelope of it.</summary>
    /// <param name="streamChecksum">The partial checksum of the stream's name.</param>
    /// <returns>False also if the row can't be read as an event: <see cref="ReadUnverifiedEvent"/> says why.</returns>
    public bool IsIntact(SqliteStatement row, uint streamChecksum)
    {
        try
        {
            var correlation = row.IsNull(9) ? CorrelationId.None.Value : row.Text(9, stackalloc char[64]);
            return (uint)row.Int64(13) == EventEnvelope.ChecksumOf(streamChecksum, row.Int64(2), ReadCommit(row), new Hlc((ulong)row.Int64(6)),
                row.Int64(7), ReadManifest(row), correlation, ReadCause(row), ReadObjectRef(row), row.Utf8(14));
        }
        catch (JsonException)
        {
            return false;
        }
    }

    public PersistenceId? StreamOf(long pid)
    {
        if (_streams.TryGetValue(pid, out var stream))
            return stream;
        if (!PersistenceId.TryParse(Streams.NameOf(pid), null, out stream))
            return null;
        if (_streams.Count >= NameTable.MaxCached)
            _streams.Clear();
        _streams[pid] = stream;
        return stream;
    }

    public JournalException Damaged(string reason, Exception? inner = null) =>
        new($"read {_connection.Path}", reason, isTransient: false, inner) { IsDamage = true, File = _connection.Path };

    /// <summary>Must be called after a rollback: names that were new in the transaction no longer have a row id.</summary>
    public void ClearCaches()
    {
        Manifests.ClearCache();
        Writers.ClearCache();
        ClearStreamCache();
    }

    public void ClearStreamCache()
    {
        Streams.ClearCache();
        _streams.Clear();
    }

    public static string TextOf(ObjectRef o) =>
        JsonSerializer.Serialize([o.Kind, o.Namespace, o.Name, o.Uid, o.ResourceVersion], JournalJson.Default.StringArray);

    private bool IsWritten(long pid) => SnapshotNr(pid) > 0 || _anyEvent.Bind(1, pid).Scalar() is not null;

    private static uint HeadChecksum(uint stream, long last, CommitId commit)
    {
        var crc = Checksums.AppendNumber(stream, last);
        crc = Checksums.AppendText(crc, commit.Writer);
        return Crc32c.Finish(Checksums.AppendNumber(Checksums.AppendNumber(crc, commit.Incarnation), commit.Counter));
    }

    private CommitId ReadHeadCommit(SqliteStatement row) => new(Writers.NameOf(row.Int64(1)) ?? "", row.Int64(2), row.Int64(3));

    private CommitId ReadCommit(SqliteStatement row) => new(Writers.NameOf(row.Int64(3)) ?? "", row.Int64(4), row.Int64(5));

    private string ReadManifest(SqliteStatement row) => Manifests.NameOf(row.Int64(8)) ?? "";

    private static CorrelationId ReadCorrelation(SqliteStatement row) =>
        row.IsNull(9) ? CorrelationId.None : new CorrelationId(row.Text(9));

    private Causation? ReadCause(SqliteStatement row) =>
        row.IsNull(10) || StreamOf(row.Int64(10)) is not { } cause ? null : new Causation(cause, row.Int64(11));

    private static ObjectRef? ReadObjectRef(SqliteStatement row) => row.IsNull(12) ? null : ObjectOf(row.Utf8(12));

    private static ObjectRef ObjectOf(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, JournalJson.Default.StringArray) is [var kind, var ns, var name, var uid, var version]
            ? new ObjectRef(kind, ns, name, uid, version)
            : throw new JsonException("an object reference does not have five parts (kind, namespace, name, uid, resourceVersion)");
}

/// <summary>What compaction needs to know of an event.</summary>
/// <param name="IsCovered">Whether the stream's newest snapshot includes it.</param>
internal readonly record struct CompactionCandidate(
    long Ordering, long Pid, bool IsCovered, DateTimeOffset WallTime, long PayloadBytes);

[JsonSerializable(typeof(string[]))]
internal sealed partial class JournalJson : JsonSerializerContext;
