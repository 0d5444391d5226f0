using System.Text.Json;
using Fabric.Actors;
using Fabric.History;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>Copies a node's flow records for a support bundle, even while its agent is writing.</summary>
public static class TrafficCopy
{
    /// <param name="since">Rounded down to the hour.</param>
    /// <param name="redaction">Null keeps names and addresses.</param>
    /// <exception cref="JournalException">The records can't be read or written. The copy is deleted in that case.</exception>
    public static void Write(string path, string copy, DateTimeOffset since, Redaction? redaction)
    {
        try
        {
            using SqliteConnection from = TrafficFile.Open(path, isWriter: false), to = TrafficFile.Open(copy, isWriter: true);
            from.Execute("BEGIN");
            to.Execute("BEGIN");
            var hour = TrafficFile.Floor(since.ToUnixTimeSeconds(), TrafficFile.Hour);
            CopyPods(from, to, hour, redaction, path);
            var ids = CopyFlows(from, to, hour, redaction, path);
            foreach (var table in TrafficTable.OfFlows.Where(table => TrafficFile.Has(from, table)))
            {
                CopyNumericRows(
                    from, to, $"{table.Name} WHERE start >= {hour}", table.Columns, (column, value) => column == 2 ? ids.GetValueOrDefault(value) : value);
            }
            // The hash of a loss's namespace could confirm a guess of the redacted name.
            var kind = $"kind % {TrafficNotes.ScopeFactor}";
            CopyNumericRows(from, to, $"note WHERE start >= {hour} GROUP BY 1, 2", 5, (_, value) => value, $"start, {kind}, min(first), max(last), sum(count)");
            to.Execute("DELETE FROM meta");
            CopyNumericRows(from, to, "meta", 2, (_, value) => value);
            to.Execute("COMMIT");
            // Use a single file, which can also be read from a read-only folder.
            to.Execute("PRAGMA journal_mode = DELETE");
        }
        catch
        {
            TrafficFile.Delete(copy);
            throw;
        }
    }

    private static void CopyPods(SqliteConnection from, SqliteConnection to, long hour, Redaction? redaction, string path)
    {
        if (!TrafficFile.HasPods(from))
            return;
        using SqliteStatement select = from.PrepareOnce("SELECT json, first, last FROM pod WHERE last >= ?1 * 1000"),
            insert = to.PrepareOnce("INSERT OR REPLACE INTO pod VALUES(?1, ?2, ?3, ?4)");
        for (select.Bind(1, hour); select.Step();)
        {
            var json = Redact(select.Utf8(0).ToArray(), redaction, isPod: true, path);
            insert.Bind(1, RecordedConnections.KeyOf(TrafficReader.Decode(json.Span, PolicyResultJson.Default.RecordedPod, path)))
                .Bind(2, select.Int64(1)).Bind(3, select.Int64(2)).BindPinned(4, json).Run();
        }
    }

    /// <returns>The new id of each flow. An id is a hash of the flow, so the old id could confirm a guess of the redacted data.</returns>
    private static Dictionary<long, long> CopyFlows(SqliteConnection from, SqliteConnection to, long hour, Redaction? redaction, string path)
    {
        using SqliteStatement select = from.PrepareOnce("SELECT id, hour, json FROM flow WHERE hour >= ?1"),
            insert = to.PrepareOnce("INSERT OR IGNORE INTO flow VALUES(?1, ?2, ?3)");
        // A flow's reason may mention a name that only a later flow has as a field.
        for (select.Bind(1, hour); redaction is not null && select.Step();)
            Redact(select.Utf8(2).ToArray(), redaction, isPod: false, path);
        select.Reset();
        var ids = new Dictionary<long, long>();
        for (select.Bind(1, hour); select.Step();)
        {
            var (id, json) = (select.Int64(0), Redact(select.Utf8(2).ToArray(), redaction, isPod: false, path));
            insert.Bind(1, ids[id] = TrafficFile.IdOf(json.Span, isAllowed: (id & 1) == 0)).Bind(2, select.Int64(1)).BindPinned(3, json).Run();
        }
        return ids;
    }

    /// <param name="rows">A table's name, and the condition.</param>
    private static void CopyNumericRows(SqliteConnection from, SqliteConnection to, string rows, int columns, Func<int, long, long> map, string values = "*")
    {
        using SqliteStatement select = from.PrepareOnce($"SELECT {values} FROM {rows}"),
            insert = to.PrepareOnce($"INSERT OR IGNORE INTO {rows.Split(' ')[0]} VALUES({string.Join(", ", Enumerable.Repeat('?', columns))})");
        while (select.Step())
        {
            for (var column = 0; column < columns; column++)
                insert.Bind(column + 1, map(column, select.Int64(column)));
            insert.Run();
        }
    }

    private static ReadOnlyMemory<byte> Redact(byte[] json, Redaction? redaction, bool isPod, string path)
    {
        try
        {
            return redaction?.RedactJson(json, isPod ? PolicyResultJson.Default.RecordedPod : StoredTrafficJson.Default.TrafficFlow) ?? json;
        }
        catch (JsonException e)
        {
            throw new JournalException($"read {path}", "a record is damaged", isTransient: false, e) { IsDamage = true };
        }
    }
}
