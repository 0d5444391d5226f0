using Fabric.Actors;

namespace Fabric.FlowRecords;

/// <summary>The table of a <see cref="TrafficFile"/> that has each flow's <see cref="TcpStatistics"/>, by minute and by hour.</summary>
internal static class TcpTable
{
    private const int KeyColumns = 3;

    /// <summary>The columns after the key, each with the SQL function that combines two rows.</summary>
    private static readonly (string Name, string Function, Func<TrafficRecord, TcpStatistics, long> Value)[] s_columns =
    [
        ("first", "min", (record, _) => record.First.ToUnixTimeMilliseconds()),
        ("last", "max", (record, _) => record.Last.ToUnixTimeMilliseconds()),
        ("replies", "sum", (_, tcp) => tcp.Replies?.Count ?? 0),
        ("first_reply", "min", (_, tcp) => tcp.Replies?.First.ToUnixTimeMilliseconds() ?? long.MaxValue),
        ("last_reply", "max", (_, tcp) => tcp.Replies?.Last.ToUnixTimeMilliseconds() ?? 0),
        ("round_trip", "sum", (_, tcp) => tcp.RoundTripMicroseconds),
        ("max_round_trip", "max", (_, tcp) => tcp.MaxRoundTripMicroseconds),
        ("segments", "sum", (_, tcp) => tcp.Segments),
        ("retransmissions", "sum", (_, tcp) => tcp.Retransmissions),
        ("large_stalls", "sum", (_, tcp) => tcp.LargeStalls),
        ("reply_gaps", "sum", (_, tcp) => tcp.ReplyGaps),
        ("zero_windows", "sum", (_, tcp) => tcp.ZeroWindows),
        ("idle_failures", "sum", (_, tcp) => tcp.IdleFailures),
        ("idle", "sum", (_, tcp) => tcp.IdleMilliseconds),
        ("wait", "sum", (_, tcp) => tcp.WaitMilliseconds),
        ("silent", "sum", (_, tcp) => tcp.Silent),
        ("late_resets", "sum", (_, tcp) => tcp.LateResets),
    ];

    public static TrafficTable Table { get; } = new("tcp", KeyColumns + s_columns.Length, KeyColumns);

    public static string Create => $"""
        CREATE TABLE IF NOT EXISTS tcp(width INTEGER, start INTEGER, flow INTEGER, {string.Join(", ", s_columns.Select(c => $"{c.Name} INTEGER"))},
            PRIMARY KEY(width, start, flow)) WITHOUT ROWID
        """;

    /// <summary>Adds to a row. Its first parameters are the key, and <see cref="Bind"/> sets the others.</summary>
    public static string Add => $"INSERT INTO tcp VALUES({string.Join(", ", Enumerable.Repeat('?', Table.Columns))}) ON CONFLICT DO UPDATE SET "
        + string.Join(", ", s_columns.Select(c =>
            c.Function == "sum" ? $"{c.Name} = {c.Name} + excluded.{c.Name}" : $"{c.Name} = {c.Function}({c.Name}, excluded.{c.Name})"));

    public static string SumHours => $"""
        INSERT OR IGNORE INTO tcp SELECT {TrafficFile.Hour}, start - start % {TrafficFile.Hour}, flow,
            {string.Join(", ", s_columns.Select(c => $"{c.Function}({c.Name})"))} FROM tcp WHERE width = {TrafficFile.Minute} GROUP BY 2, 3
        """;

    public static SqliteStatement Bind(SqliteStatement add, TrafficRecord record, TcpStatistics tcp)
    {
        for (var i = 0; i < s_columns.Length; i++)
            add.Bind(KeyColumns + 1 + i, s_columns[i].Value(record, tcp));
        return add;
    }

    /// <summary>Reads the rows of some buckets that overlap a time range in Unix milliseconds, newest first.</summary>
    public static IEnumerable<(long Flow, TcpBucket Bucket)> Read(
        SqliteConnection connection, (long Width, long Start, long End) buckets, long since, long until)
    {
        if (!TrafficFile.Has(connection, Table))
            yield break;
        using var select = connection.PrepareOnce(
            "SELECT * FROM tcp WHERE width = ?1 AND start >= ?2 AND start < ?3 AND last >= ?4 AND first <= ?5 ORDER BY start DESC");
        for (select.Bind(1, buckets.Width).Bind(2, buckets.Start).Bind(3, buckets.End).Bind(4, since).Bind(5, until); select.Step();)
            yield return (select.Int64(2), BucketOf(select));
    }

    private static TcpBucket BucketOf(SqliteStatement row)
    {
        var column = KeyColumns;
        var (first, last) = (TrafficReader.FromUnixMs(Next()), TrafficReader.FromUnixMs(Next()));
        var (replies, firstReply, lastReply) = (Next(), Next(), Next());
        return new TcpBucket(first, last, new TcpStatistics
        {
            Replies = replies == 0 ? null : new OutcomeCount(replies, TrafficReader.FromUnixMs(firstReply), TrafficReader.FromUnixMs(lastReply)),
            RoundTripMicroseconds = Next(), MaxRoundTripMicroseconds = Next(), Segments = Next(), Retransmissions = Next(),
            LargeStalls = Next(), ReplyGaps = Next(), ZeroWindows = Next(), IdleFailures = Next(), IdleMilliseconds = Next(),
            WaitMilliseconds = Next(), Silent = Next(), LateResets = Next(),
        });

        long Next() => row.Int64(column++);
    }
}
