using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Checks a whole journal file against its checksums, and continues after damaged parts.</summary>
/// <remarks>
/// The check sees one state of the file, whether or not an agent is writing. SQLite checks the pages on one thread while another reads the events,
/// each with its own connection and findings. Bytes that belong to no row (free pages, unused space in others) are not checked: nothing depends on
/// them.
/// </remarks>
public sealed partial class JournalCheck
{
    // Limits the output of integrity_check. Further errors add nothing once pages are known to be damaged.
    private const int MaxIntegrityErrors = 100;

    private readonly SqliteConnection _connection;
    private readonly JournalReader _reader;
    private readonly List<JournalFinding> _findings = [];
    private readonly SortedSet<long> _stateSnapshotPositions = [];

    private JournalCheck(SqliteConnection connection)
    {
        _connection = connection;
        _reader = new JournalReader(connection);
    }

    /// <returns>The number of events, and each corruption with its location.</returns>
    /// <exception cref="JournalException">The file can't be read as a journal at all, or not now (transient).</exception>
    public static (long Events, ImmutableArray<JournalFinding> Findings) Run(string path, CancellationToken cancellationToken)
    {
        path = Path.GetFullPath(path);
        var pages = new JournalCheck(JournalFile.OpenReader(path));
        using var pageReader = pages._reader;
        var rows = new JournalCheck(JournalFile.OpenReader(path));
        using var rowReader = rows._reader;
        pageReader.BeginOnSameSnapshot(rowReader, cancellationToken);
        var pageCheck = Task.Run(() =>
        {
            pages.CheckPages();
            pages.CheckTexts();
        }, CancellationToken.None);
        try
        {
            foreach (var check in (ReadOnlySpan<Action>)[rows.CheckSnapshots, rows.CheckHeads])
            {
                cancellationToken.ThrowIfCancellationRequested();
                check();
            }
            rows.CheckEvents(cancellationToken);
        }
        finally
        {
            // This waits after an exception too, because the task's connection must not be closed before it ends.
            pageCheck.GetAwaiter().GetResult();
        }
        return (rows._events,
            [.. pages._findings.Concat(rows._findings).Select(f => f with { StateBefore = rows.FindSnapshotBefore(f.Ordering) })]);
    }

    private long? FindSnapshotBefore(long? ordering) =>
        _stateSnapshotPositions.GetViewBetween(0, ordering - 1 ?? long.MaxValue) is { Count: > 0 } before ? before.Max : null;

    private void Report(string table, long? row, string description, PersistenceId? stream = null, long? sequenceNr = null, long? ordering = null) =>
        _findings.Add(new JournalFinding(table, row, ordering, stream, sequenceNr, description));

    private void CheckPages()
    {
        using var check = _connection.PrepareOnce($"PRAGMA integrity_check({MaxIntegrityErrors})");
        CheckTable("file", () =>
        {
            while (check.Step())
            {
                if (check.Text(0) is var found && found != "ok")
                    Report("file", null, found.Replace('\n', ' '));
            }
        });
    }

    private void CheckSnapshots()
    {
        using var rows = _connection.PrepareOnce("""
            SELECT s.rowid, s.pid, s.sequence_nr, s.manifest, s.hlc, s.crc32c, s.payload, h.last_sequence_nr
            FROM snapshot s LEFT JOIN head h ON h.pid = s.pid ORDER BY s.rowid
            """);
        CheckTable("snapshot", () =>
        {
            while (rows.Step())
            {
                var (row, number) = (rows.Int64(0), rows.Int64(2));
                var isState = !rows.IsNull(7) && rows.Int64(7) == 0;
                if (_reader.Rows.StreamOf(rows.Int64(1)) is not { } stream)
                {
                    Report("snapshot", row, $"it names stream number {rows.Int64(1)}, which is not known");
                    continue;
                }
                var sum = JournalRows.SnapshotChecksum(stream, number, _reader.Rows.Manifests.NameOf(rows.Int64(3)) ?? "",
                    new Hlc((ulong)rows.Int64(4)), rows.Utf8(6));
                if (sum != (uint)rows.Int64(5))
                {
                    Report("snapshot", row, "the snapshot does not match its checksum", stream, isState ? null : number,
                        isState ? number : null);
                }
                else if (isState)
                    _stateSnapshotPositions.Add(number);
            }
        });
    }

    private void CheckHeads()
    {
        using var rows = _connection.PrepareOnce(
            $"SELECT {JournalRows.HeadColumns}, pid, name FROM head LEFT JOIN persistence_id ON id = pid ORDER BY pid");
        CheckTable("head", () =>
        {
            while (rows.Step())
                CheckHead(rows, rows.Int64(5), Checksums.AppendText(Crc32c.Start, rows.Utf8(6)));
        });
    }

    private void CheckHead(SqliteStatement row, long pid, uint sum)
    {
        try
        {
            if (_reader.Rows.IsHeadIntact(row, sum))
                _streams[pid] = new StreamProgress(sum, row.Int64(0), _reader.Rows.SnapshotNr(pid));
            else if (_reader.Rows.StreamOf(pid) is { } stream)
                _ = _reader.Rows.ReadHead(stream); // Throws, and says what is wrong with the head (the row with the stream's last sequence number).
            else
                Report("head", pid, $"it names stream number {pid}, which is not known");
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            Report("head", pid, e.Reason, _reader.Rows.StreamOf(pid));
        }
    }

    private void CheckTexts()
    {
        using var rows = _connection.PrepareOnce("SELECT id, crc32c, text FROM text ORDER BY id");
        CheckTable("text", () =>
        {
            while (rows.Step())
            {
                if (JournalWriter.TextChecksum(rows.Utf8(2)) != (uint)rows.Int64(1))
                    Report("text", rows.Int64(0), "the text does not match its checksum");
            }
        });
    }

    /// <summary>Runs the check of one table. An unreadable page ends that check and becomes a finding.</summary>
    private void CheckTable(string table, Action check)
    {
        try
        {
            check();
        }
        catch (JournalException e) when (!e.IsTransient)
        {
            Report(table, null, $"the rest can't be read: {e.Reason}");
        }
    }
}
