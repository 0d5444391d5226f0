using Fabric.Actors;
using static Fabric.FlowRecords.TrafficFile;

namespace Fabric.FlowRecords;

/// <summary>Keeps a file of flow records within its limits, in short steps between which records are written.</summary>
/// <remarks>Its iterators yield the number of rows that they have just read or deleted, and hold no statement or transaction meanwhile.</remarks>
internal sealed class TrafficTrimmer(SqliteConnection connection, TrafficNotes notes)
{
    public const int RowsPerStep = 2000;

    private const int PagesPerStep = 500;

    /// <summary>Eviction leaves the file at this part of its limit. It reads the whole file, so it must be rare.</summary>
    private const double PartAfterEviction = 0.875;

    private IEnumerator<int>? _pass;
    private RetentionTime _now;

    private long UsedBytes => (connection.Query("PRAGMA page_count") - connection.Query("PRAGMA freelist_count")) * connection.Query("PRAGMA page_size");

    /// <returns>Whether further steps are needed.</returns>
    public bool Step(Retention retention, RetentionTime now)
    {
        _now = now;
        _pass ??= Pass(retention).GetEnumerator();
        for (var rows = 0; rows < RowsPerStep; rows += _pass.Current)
        {
            if (_pass.MoveNext())
                continue;
            Cancel();
            return false;
        }
        return true;
    }

    /// <summary>Makes the next step begin a new pass.</summary>
    public void Cancel() => _pass = null;

    private IEnumerable<int> Pass(Retention retention)
    {
        for (var hasEvicted = true; hasEvicted;)
        {
            foreach (var rows in Expire(retention.Age).Concat(DeleteOldMinutes(retention.SizeBytes)))
                yield return rows;
            var used = UsedBytes;
            if (used <= retention.SizeBytes)
                break;
            var eviction = new TrafficEviction(connection, notes);
            foreach (var rows in eviction.Evict(1 - PartAfterEviction * retention.SizeBytes / used).Concat(Vacuum()))
                yield return rows;
            hasEvicted = eviction.HasDeleted;
        }
    }

    private IEnumerable<int> Expire(TimeSpan age)
    {
        var cutoff = Floor(_now.Earliest.ToUnixTimeSeconds() - (long)age.TotalSeconds, Hour);
        var hasExpired = OldestBucket(Hour) < cutoff || connection.Query("SELECT min(start) FROM note") is > 0 and var note && note < cutoff
            || connection.Query("SELECT min(last) FROM pod") is > 0 and var pod && pod < cutoff * 1000;
        if (!hasExpired)
            yield break;
        foreach (var rows in DeleteMinutes(cutoff).Concat(DeleteBuckets(Hour, cutoff)).Concat(DeleteFlows(cutoff)))
            yield return rows;
        connection.Execute($"DELETE FROM pod WHERE last < {cutoff * 1000}");
        connection.Execute($"DELETE FROM note WHERE start < {cutoff}");
        foreach (var rows in Vacuum())
            yield return rows;
    }

    private IEnumerable<int> DeleteOldMinutes(long maxBytes)
    {
        while (UsedBytes > maxBytes && OldestBucket(Minute) is { } minute && minute < Floor(_now.Wall.ToUnixTimeSeconds(), Hour))
        {
            foreach (var rows in DeleteMinutes(Floor(minute, Hour) + Hour).Concat(Vacuum()))
                yield return rows;
        }
    }

    private IEnumerable<int> DeleteMinutes(long before)
    {
        // From now on, readers take these hours' sums.
        connection.Execute($"UPDATE meta SET minutes_from = max(minutes_from, {before})");
        foreach (var rows in DeleteBuckets(Minute, before))
            yield return rows;
    }

    /// <summary>The totals go last, so that a pass that was interrupted is repeated.</summary>
    private IEnumerable<int> DeleteBuckets(long width, long before)
    {
        foreach (var table in TrafficTable.OfFlows.Reverse())
        {
            var oldest = $"SELECT width, start, flow FROM {table.Name} WHERE width = {width} AND start < {before} LIMIT {RowsPerStep}";
            while (connection.Query($"SELECT count(*) FROM ({oldest})") is > 0 and var rows)
            {
                connection.Execute($"DELETE FROM {table.Name} WHERE (width, start, flow) IN ({oldest})");
                yield return (int)rows;
            }
        }
    }

    private IEnumerable<int> DeleteFlows(long before)
    {
        // Ids are hashes, so equal ranges have about equally many flows.
        var ranges = 1 + UsedBytes / (RowsPerStep * 1024L);
        for (var range = 0; range < ranges; range++)
        {
            var ids = $"id BETWEEN {StartOf(range)} AND {StartOf(range + 1) - 1}";
            var rows = connection.Query($"SELECT count(*) FROM flow WHERE {ids}");
            connection.Execute($"DELETE FROM flow WHERE {ids} AND hour < {before}");
            yield return (int)rows;
        }

        Int128 StartOf(long range) => long.MinValue + (Int128.One << 64) * range / ranges;
    }

    private IEnumerable<int> Vacuum()
    {
        for (var free = connection.Query("PRAGMA freelist_count"); free > 0; free -= PagesPerStep)
        {
            connection.Execute($"PRAGMA incremental_vacuum({PagesPerStep})");
            yield return (int)Math.Min(free, PagesPerStep) * (RowsPerStep / PagesPerStep);
        }
    }

    private long? OldestBucket(long width)
    {
        using var select = connection.PrepareOnce("SELECT min(start) FROM total WHERE width = ?1");
        return select.Bind(1, width).Scalar();
    }
}
