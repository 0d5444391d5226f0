using System.Collections.Immutable;
using Fabric.Actors;

namespace Fabric.FlowRecords;

/// <summary>A flow's connection attempts with the same outcome, in one time bucket (a minute or an hour).</summary>
/// <param name="Outcome">Null if a policy denied them.</param>
public sealed record AttemptBucket(TrafficOutcome? Outcome, OutcomeCount Attempts);

/// <summary>A flow's attempts over time.</summary>
/// <param name="SocketFailures">The outcomes that were read from sockets. They are separate, because earlier versions can't read their names.</param>
public sealed record FlowAttempts(
    TrafficFlow Flow, ImmutableArray<AttemptBucket> Buckets, ImmutableArray<AttemptBucket>? SocketFailures = null, ImmutableArray<TcpBucket>? Tcp = null);

/// <summary>A flow's TCP statistics in one time bucket.</summary>
public sealed record TcpBucket(DateTimeOffset First, DateTimeOffset Last, TcpStatistics Statistics);

/// <summary>Reads flow records at the finest resolution that the file has, even while its agent is writing. Thread-safe.</summary>
public static class AttemptReader
{
    private const int MaxBuckets = 50_000;

    /// <summary>An attempt is stored when its outcome is known, at most this many seconds after it began.</summary>
    internal const long MaxDelaySeconds = 180;

    /// <returns>The flows, and the time before which attempts were omitted because there are too many.</returns>
    /// <exception cref="JournalException">The file is missing, damaged, or has a newer format.</exception>
    public static (ImmutableArray<FlowAttempts> Flows, DateTimeOffset? TruncatedBefore) Read(
        string path, DateTimeOffset since, DateTimeOffset until, bool onlyFailed, Func<TrafficFlow, bool> filter, CancellationToken cancellationToken)
    {
        using var connection = TrafficFile.Open(path, isWriter: false);
        connection.Execute("BEGIN");
        using SqliteStatement select = connection.PrepareOnce(Query(TrafficFile.Has(connection, TrafficTable.Outcome), onlyFailed)),
            lookUp = connection.PrepareOnce("SELECT json FROM flow WHERE id = ?1");
        var (flows, buckets) = (new Dictionary<long, TrafficFlow?>(), new List<(long Flow, AttemptBucket Bucket)>());
        var statistics = new List<(long Flow, TcpBucket Bucket)>();
        var (minutesFrom, end) = (connection.Query("SELECT minutes_from FROM meta"), until.ToUnixTimeSeconds() + MaxDelaySeconds);
        foreach (var (width, before) in new[] { (TrafficFile.Minute, end), (TrafficFile.Hour, Math.Min(end, minutesFrom)) })
        {
            select.Bind(1, width).Bind(2, TrafficFile.Floor(since.ToUnixTimeSeconds(), width)).Bind(3, before)
                .Bind(4, since.ToUnixTimeMilliseconds()).Bind(5, until.ToUnixTimeMilliseconds());
            while (buckets.Count < MaxBuckets && select.Step())
            {
                cancellationToken.ThrowIfCancellationRequested();
                var (id, outcome) = (select.Int64(1), (TrafficOutcome)select.Int64(2));
                if (FlowOf(id) is not { } flow)
                    continue;
                var attempts = new OutcomeCount(select.Int64(3), TrafficReader.FromUnixMs(select.Int64(4)), TrafficReader.FromUnixMs(select.Int64(5)));
                if ((int)outcome == LaterSuccesses.RepliesKind)
                    statistics.Add((id, new TcpBucket(attempts.First, attempts.Last, new TcpStatistics { Replies = attempts })));
                else if ((int)outcome == LaterSuccesses.EstablishedKind)
                    buckets.Add((id, new AttemptBucket(TrafficOutcome.Established, attempts)));
                else if (Enum.IsDefined(outcome) || flow.Verdict == TrafficVerdict.Denied)
                    buckets.Add((id, new AttemptBucket(Enum.IsDefined(outcome) ? outcome : null, attempts)));
            }
            select.Reset();
            var range = (width, TrafficFile.Floor(since.ToUnixTimeSeconds(), width), before);
            var rows = onlyFailed ? [] : TcpTable.Read(connection, range, since.ToUnixTimeMilliseconds(), until.ToUnixTimeMilliseconds());
            statistics.AddRange(rows.Where(row => FlowOf(row.Flow) is not null).Take(Math.Max(0, MaxBuckets - statistics.Count)));
        }
        var (bucketsOf, statisticsOf) = (buckets.ToLookup(row => row.Flow, row => row.Bucket), statistics.ToLookup(row => row.Flow, row => row.Bucket));
        var ids = bucketsOf.Select(group => group.Key).Union(statisticsOf.Select(group => group.Key));
        return ([.. ids.Select(id => AttemptsOf(flows[id]!, bucketsOf[id], statisticsOf[id]))],
            buckets.Count == MaxBuckets ? buckets[^1].Bucket.Attempts.Last : null);

        TrafficFlow? FlowOf(long id)
        {
            if (flows.TryGetValue(id, out var cached))
                return cached;
            var flow = lookUp.Bind(1, id).Step() ? TrafficReader.Decode(lookUp.Utf8(0), StoredTrafficJson.Default.TrafficFlow, path) : null;
            lookUp.Reset();
            return flows[id] = flow is not null && filter(flow) ? flow : null;
        }
    }

    /// <summary>The time of the file's last write.</summary>
    /// <exception cref="JournalException">The file is missing, damaged, or has a newer format.</exception>
    public static DateTimeOffset RecordedUntil(string path)
    {
        using var connection = TrafficFile.Open(path, isWriter: false);
        return TrafficReader.FromUnixMs(connection.Query("SELECT recorded_until FROM meta"));
    }

    private static FlowAttempts AttemptsOf(TrafficFlow flow, IEnumerable<AttemptBucket> buckets, IEnumerable<TcpBucket> statistics)
    {
        var isFromSocket = buckets.ToLookup(bucket => bucket.Outcome is { } outcome && TrafficOutcomes.IsFromSocket(outcome));
        return new FlowAttempts(flow, [.. isFromSocket[false]], [.. isFromSocket[true]], [.. statistics]);
    }

    /// <summary>Builds the SQL query for attempts, newest first.</summary>
    /// <remarks>Denied attempts have no outcome rows, so they are read from the totals. Only denied and audited flows have an odd id.</remarks>
    private static string Query(bool hasOutcomes, bool onlyFailed)
    {
        const string Range = "width = ?1 AND start >= ?2 AND start < ?3 AND last >= ?4 AND first <= ?5";
        var kinds = onlyFailed ? $"AND kind != {(int)TrafficOutcome.Established} AND kind < {LaterSuccesses.EstablishedKind}" : "";
        var outcomes = hasOutcomes ? $"UNION ALL SELECT start, flow, kind, count, first, last FROM outcome WHERE {Range} {kinds}" : "";
        return $"SELECT start, flow, 0, connections, first, last FROM total WHERE {Range} AND flow & 1 {outcomes} ORDER BY start DESC";
    }
}
