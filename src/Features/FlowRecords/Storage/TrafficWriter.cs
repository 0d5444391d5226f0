using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.FlowRecords.TrafficFile;

namespace Fabric.FlowRecords;

/// <summary>Adds flow records to the sums of their minute and their hour, and keeps the file within its limits. One thread at a time.</summary>
/// <remarks>Every method throws <see cref="JournalException"/> if SQLite fails.</remarks>
public sealed class TrafficWriter : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly SqliteStatement _flow, _total, _outcome, _tcp, _pod, _recorded;
    private readonly TrafficNotes _notes;
    private readonly TrafficTrimmer _trimmer;
    private readonly LaterSuccesses _laterSuccesses = new();

    private TrafficWriter(SqliteConnection connection)
    {
        _connection = connection;
        _flow = connection.Prepare("INSERT INTO flow VALUES(?1, ?2, ?3) ON CONFLICT DO UPDATE SET hour = ?2 WHERE hour < ?2");
        _total = connection.Prepare("""
            INSERT INTO total VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12) ON CONFLICT DO UPDATE SET
              first = min(first, ?4), last = max(last, ?5), event = ?6, connections = connections + ?7, open = max(open, ?8),
              packets = packets + ?9, bytes = bytes + ?10, reply_packets = reply_packets + ?11, reply_bytes = reply_bytes + ?12
            """);
        _outcome = connection.Prepare("""
            INSERT INTO outcome VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7) ON CONFLICT DO UPDATE SET first = min(first, ?5), last = max(last, ?6), count = count + ?7
            """);
        _tcp = connection.Prepare(TcpTable.Add);
        _notes = new TrafficNotes(connection);
        _trimmer = new TrafficTrimmer(connection, _notes);
        _pod = connection.Prepare("INSERT INTO pod VALUES(?1, ?2, ?3, ?4) ON CONFLICT DO UPDATE SET first = min(first, ?2), last = ?3, json = ?4");
        _recorded = connection.Prepare("UPDATE meta SET recorded_until = ?1");
    }

    /// <summary>The time of the last write; null for a new file.</summary>
    public DateTimeOffset? RecordedUntil => QueryTime("SELECT recorded_until FROM meta");

    /// <summary>The last <see cref="RetentionTime.Trusted"/> time; null for a new file.</summary>
    public DateTimeOffset? TrustedTime => QueryTime("SELECT trusted FROM clock") ?? RecordedUntil;

    /// <summary>Whether the file was deleted or replaced since it was opened.</summary>
    public bool HasMoved => _connection.HasMoved;

    public static TrafficWriter Open(string path)
    {
        var connection = TrafficFile.Open(path, isWriter: true);
        try
        {
            return new TrafficWriter(connection);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Writes atomically.</summary>
    /// <param name="losses">The time ranges in which the records are incomplete or estimated.</param>
    /// <param name="pods">The node's own pods, with all properties that policies can select on.</param>
    public void Write(IEnumerable<TrafficRecord> records, IEnumerable<TrafficLoss> losses, DateTimeOffset now, params IEnumerable<RecordedPod> pods) =>
        _connection.InWriteTransaction(() =>
    {
        foreach (var pod in pods)
        {
            _pod.Bind(1, RecordedConnections.KeyOf(pod)).Bind(2, pod.First.ToUnixTimeMilliseconds()).Bind(3, pod.Last.ToUnixTimeMilliseconds())
                .BindPinned(4, JsonSerializer.SerializeToUtf8Bytes(pod, PolicyResultJson.Default.RecordedPod)).Run();
        }
        Add([.. records], losses);
        _recorded.Bind(1, now.ToUnixTimeMilliseconds()).Run();
    });

    /// <summary>Deletes expired records. If the file is still too large, it deletes the oldest minutes, and only then the largest clients' sums.</summary>
    /// <returns>Whether it must be called again. One call does a bounded part of the work.</returns>
    public bool Trim(Retention retention, RetentionTime now) => _trimmer.Step(retention, now);

    /// <summary>Stores the trusted time, and moves what was recorded while the clock was ahead to the present, out of later queries.</summary>
    public void Settle(NodeName node, RetentionTime now)
    {
        _connection.Execute($"INSERT OR REPLACE INTO clock VALUES(0, {now.Trusted.ToUnixTimeMilliseconds()})");
        var future = Floor((now.Wall + RetentionClock.Tolerance).ToUnixTimeSeconds(), Hour) + Hour;
        var newest = Math.Max(_connection.Query($"SELECT max(start) FROM total WHERE width = {Hour}"), _connection.Query("SELECT max(start) FROM note"));
        // If the clock is behind, the later records are right.
        if (newest < future || now.Wall < now.Trusted)
            return;
        _trimmer.Cancel();
        var query = new TrafficQuery(DateTimeOffset.FromUnixTimeSeconds(future), null, TrafficFilter.All) { Limit = int.MaxValue };
        var misdated = TrafficReader.Read(_connection.Path, node, query, CancellationToken.None);
        _connection.InWriteTransaction(() =>
        {
            foreach (var table in TrafficTable.OfFlows.Append(TrafficTable.MinuteCounts))
                _connection.Execute($"DELETE FROM {table.Name} WHERE start >= {future}");
            var milliseconds = now.Wall.ToUnixTimeMilliseconds();
            _connection.Execute($"UPDATE pod SET first = min(first, {milliseconds}), last = {milliseconds} WHERE last > {milliseconds}");
            _connection.Execute($"UPDATE flow SET hour = {future} WHERE hour > {future}");
            _connection.Execute($"UPDATE meta SET minutes_from = min(minutes_from, {future})");
            Add([.. misdated.Records.Select(record => EndedAt(record, now.Wall))], misdated.Losses.Select(loss => EndedAt(loss, now.Wall)));
        });
    }

    public void Dispose() => _connection.Dispose();

    private static TrafficRecord EndedAt(TrafficRecord record, DateTimeOffset now)
    {
        var outcomes = record.Outcomes.Entries().Select(entry => TrafficOutcomes.Of(entry.Outcome, Ended(entry.Attempts)));
        return record with
        {
            First = Earlier(record.First, now), Last = now, Outcomes = outcomes.Aggregate(default(TrafficOutcomes), (sum, next) => sum.Plus(next)),
            Tcp = record.Tcp is { Replies: { } replies } tcp ? tcp with { Replies = Ended(replies) } : record.Tcp,
        };

        OutcomeCount Ended(OutcomeCount count) => new(count.Count, Earlier(count.First, now), Earlier(count.Last, now));
    }

    private static TrafficLoss EndedAt(TrafficLoss loss, DateTimeOffset now)
    {
        var first = Earlier(loss.First, now);
        // A gap that spans the step has counted it as time.
        var spansStep = loss.Kind == TrafficLossKind.Gap && first < now;
        return loss with { First = first, Last = now, Count = spansStep ? (long)Math.Ceiling((now - first).TotalSeconds) : loss.Count };
    }

    private static DateTimeOffset Earlier(DateTimeOffset one, DateTimeOffset other) => one < other ? one : other;

    private DateTimeOffset? QueryTime(string sql) => _connection.Query(sql) is > 0 and var time ? TrafficReader.FromUnixMs(time) : null;

    private void Add(List<TrafficRecord> records, IEnumerable<TrafficLoss> losses)
    {
        records.ForEach(_laterSuccesses.Observe);
        records.ForEach(Add);
        foreach (var loss in losses)
            _notes.Add(loss.Kind, loss.Cause, loss.Scope, loss.First, loss.Last, loss.Count);
    }

    private void Add(TrafficRecord record)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(record.Flow, StoredTrafficJson.Default.TrafficFlow);
        var id = IdOf(json, record.Flow.Verdict == TrafficVerdict.Allowed);
        var (second, counts) = (record.Last.ToUnixTimeSeconds(), record.Counts);
        _flow.Bind(1, id).Bind(2, Floor(second, Hour)).BindPinned(3, json).Run();
        foreach (var width in (ReadOnlySpan<long>)[Minute, Hour])
        {
            _total.Bind(1, width).Bind(2, Floor(second, width)).Bind(3, id).Bind(4, record.First.ToUnixTimeMilliseconds())
                .Bind(5, record.Last.ToUnixTimeMilliseconds()).Bind(6, record.Event).Bind(7, counts.Connections).Bind(8, counts.Open)
                .Bind(9, counts.Packets).Bind(10, counts.Bytes).Bind(11, counts.ReplyPackets).Bind(12, counts.ReplyBytes).Run();
            if (record.Tcp is { } tcp)
                TcpTable.Bind(_tcp.Bind(1, width).Bind(2, Floor(second, width)).Bind(3, id), record, tcp).Run();
            var outcomes = record.Outcomes.Entries().Select(entry => ((int)entry.Outcome, entry.Attempts));
            foreach (var (outcome, attempts) in width == Minute ? outcomes.Concat(_laterSuccesses.Find(record)) : outcomes)
            {
                _outcome.Bind(1, width).Bind(2, Floor(second, width)).Bind(3, id).Bind(4, outcome)
                    .Bind(5, attempts.First.ToUnixTimeMilliseconds()).Bind(6, attempts.Last.ToUnixTimeMilliseconds()).Bind(7, attempts.Count).Run();
            }
        }
        if (record.Flow.Verdict == TrafficVerdict.Denied)
            _notes.AddDenials(record);
    }
}
