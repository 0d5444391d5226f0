using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Messages;

namespace Fabric.Actors;

internal sealed partial class JournalReader
{
    private const long MillisecondsPerDay = 86_400_000;

    public JournalSummary Summary()
    {
        var (kinds, days) = CountEvents();
        var retention = ReadMeta("keep_seconds") is > 0 and var seconds
            ? new Retention(TimeSpan.FromSeconds(seconds), ReadMeta("keep_bytes"))
            : null;
        var extent = ReadExtent();
        return new JournalSummary(
            Level, extent, JournalFile.LogLength(_connection.Path), SizeBytes - UsedBytes,
            _connection.Query("SELECT count(*) FROM head WHERE last_sequence_nr > 0"), _connection.Query("SELECT count(*) FROM text"),
            _connection.Query($"SELECT count(*) FROM snapshot WHERE pid NOT IN ({ProjectionIdsSql})"), StateSnapshotPositions(), kinds, days, retention,
            extent.CompactedAt, OldestUncoveredEvent());
    }

    /// <summary>The journal position of the last append that included the interned text with this id; null if the id is unknown.</summary>
    public long? LastOrderingOf(long text)
    {
        using var select = _connection.PrepareOnce("SELECT last_ordering FROM text WHERE id = ?1");
        return select.Bind(1, text).Scalar();
    }

    // Selects the ids (pid) of the streams without events. A projection of the whole journal, such as the node's state, keeps its snapshots in one.
    private const string ProjectionIdsSql = "SELECT pid FROM head WHERE last_sequence_nr = 0";

    private ImmutableArray<long> StateSnapshotPositions()
    {
        using var select = _connection.PrepareOnce($"SELECT sequence_nr FROM snapshot WHERE pid IN ({ProjectionIdsSql}) ORDER BY sequence_nr");
        var found = ImmutableArray.CreateBuilder<long>();
        while (select.Step())
            found.Add(select.Int64(0));
        return found.ToImmutable();
    }

    // Counts in one pass here, because grouping would make SQLite sort all events first.
    private (ImmutableArray<JournalKindCount> Kinds, ImmutableArray<JournalDay> Days) CountEvents()
    {
        using var select = _connection.PrepareOnce("SELECT manifest, wall_time FROM event");
        var found = new Dictionary<(long Manifest, long Day), long>();
        while (select.Step())
            CollectionsMarshal.GetValueRefOrAddDefault(found, (select.Int64(0), select.Int64(1) / MillisecondsPerDay), out _)++;
        var counts = found.Select(c => (Manifest: Rows.Manifests.NameOf(c.Key.Manifest) ?? "?", c.Key.Day, Events: c.Value)).ToArray();
        var (totalEvents, used) = (Math.Max(1, counts.Sum(c => c.Events)), UsedBytes);
        return (
            [.. counts.GroupBy(c => c.Manifest).Select(g => new JournalKindCount(g.Key, g.Sum(c => c.Events)))
                .OrderByDescending(k => k.Events).ThenBy(k => k.Manifest, StringComparer.Ordinal)],
            [.. counts.GroupBy(c => c.Day).OrderBy(g => g.Key).Select(g => (g.Key, Events: g.Sum(c => c.Events)))
                .Select(d => new JournalDay(DateOnly.FromDayNumber((int)d.Key + DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber),
                    d.Events, (long)((double)used * d.Events / totalEvents)))]);
    }

    public void Scan(long from, long through, Action<EventHeader> visit)
    {
        using var select = _connection.PrepareOnce("SELECT ordering, hlc, pid, manifest FROM event WHERE ordering BETWEEN ?1 AND ?2 ORDER BY ordering");
        select.Bind(1, from).Bind(2, through);
        while (select.Step())
            visit(new EventHeader(select.Int64(0), new Hlc((ulong)select.Int64(1)), select.Int64(2), Rows.Manifests.NameOf(select.Int64(3)) ?? ""));
    }

    /// <summary>The oldest event that comes after its stream's newest snapshot, so that compaction can't drop it.</summary>
    private JournalEventPosition? OldestUncoveredEvent()
    {
        using var select = _connection.PrepareOnce("""
            SELECT e.ordering, e.pid, e.sequence_nr, e.wall_time FROM head h JOIN event e ON e.pid = h.pid
              AND e.sequence_nr = 1 + coalesce((SELECT max(s.sequence_nr) FROM snapshot s WHERE s.pid = h.pid), 0)
            WHERE h.last_sequence_nr > 0 ORDER BY e.ordering LIMIT 1
            """);
        return select.Step() && Rows.StreamOf(select.Int64(1)) is { } stream
            ? new JournalEventPosition(select.Int64(0), stream, select.Int64(2), DateTimeOffset.FromUnixTimeMilliseconds(select.Int64(3)))
            : null;
    }
}
