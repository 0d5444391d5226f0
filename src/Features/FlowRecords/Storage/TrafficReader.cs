using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.FlowRecords.TrafficFile;

namespace Fabric.FlowRecords;

/// <summary>Answers queries from a node's file of flow records, even while its agent is writing. Thread-safe.</summary>
public static class TrafficReader
{
    /// <remarks>The time range is rounded outwards to minutes, or to hours where the size limit has deleted the minutes.</remarks>
    /// <exception cref="JournalException">The file is missing, damaged, or has a newer format.</exception>
    public static TrafficResult Read(string path, NodeName node, TrafficQuery query, CancellationToken cancellationToken)
    {
        using var connection = Open(path, isWriter: false);
        connection.Execute("BEGIN");
        var (since, until) = (Math.Max(0, query.Since.ToUnixTimeMilliseconds()), (query.Until ?? DateTimeOffset.MaxValue).ToUnixTimeMilliseconds());
        var sums = query.Limit == 0 ? [] : Sum(connection, since, until, cancellationToken);
        using var flow = connection.PrepareOnce("SELECT json FROM flow WHERE id = ?1");
        var wanted = sums.Where(s => query.WhereSums?.Invoke(s.Value.Counts, s.Value.Outcomes) != false);
        var (records, omitted) = (ImmutableArray.CreateBuilder<TrafficRecord>(), wanted.Count());
        var name = Encoding.UTF8.GetBytes(query.Filter.Pod?.Split('/')[^1] ?? query.Filter.Namespace ?? "");
        // Flows that were not allowed have odd ids, and come first.
        var ordered = wanted.OrderByDescending(s => (s.Key & 1, s.Value.Outcomes.Failed > 0, s.Value.Counts.TotalBytes, s.Value.Counts.Connections));
        foreach (var (id, sum) in ordered)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (records.Count == query.Limit)
                break;
            omitted--;
            if (flow.Bind(1, id).Step() && MayInvolve(flow.Utf8(0), name)
                && Decode(flow.Utf8(0), StoredTrafficJson.Default.TrafficFlow, path) is var found && query.Filter.MayMatch(found)
                && query.Where?.Invoke(found) != false)
                records.Add(sum.ToRecord(node, found));
            flow.Reset();
        }
        var (losses, denials) = TrafficNotes.Read(connection, node, since, until, query.WhereLoss);
        return new TrafficResult(node, records.ToImmutable(), omitted, losses, query.IncludeDenials ? denials : []);
    }

    /// <summary>The pods that the node has had since a time, and when the file's first record or pod was seen.</summary>
    /// <exception cref="JournalException">The file is missing, damaged, or has a newer format.</exception>
    public static (List<RecordedPod> Pods, DateTimeOffset? FirstSeen) ReadPods(string path, DateTimeOffset since)
    {
        using var connection = Open(path, isWriter: false);
        var (pods, start) = (new List<RecordedPod>(), connection.Query($"SELECT min(first) FROM total WHERE width = {Hour}"));
        if (HasPods(connection))
        {
            using var select = connection.PrepareOnce("SELECT json, first FROM pod WHERE last >= ?1");
            for (select.Bind(1, since.ToUnixTimeMilliseconds()); select.Step();)
                pods.Add(Decode(select.Utf8(0), PolicyResultJson.Default.RecordedPod, path) with { First = FromUnixMs(select.Int64(1)) });
        }
        return (pods, pods.Select(pod => (DateTimeOffset?)pod.First).Append(start > 0 ? FromUnixMs(start) : null).Min());
    }

    /// <summary>Avoids decoding the many flows of a scan. Another node may know the pod behind a node or an unnamed address.</summary>
    private static bool MayInvolve(ReadOnlySpan<byte> json, ReadOnlySpan<byte> name) => json.IndexOf(name) >= 0
        || json.IndexOf("\"kind\":\"node\""u8) >= 0 || json.Count("\"kind\":\"pod\""u8) > json.Count("\"pod\":"u8);

    /// <summary>Sums each flow's counts. Whole hours are read from hourly totals, so that querying a day costs little more than an hour.</summary>
    private static Dictionary<long, FlowSum> Sum(SqliteConnection connection, long since, long until, CancellationToken cancellationToken)
    {
        var minutesFrom = connection.Query("SELECT minutes_from FROM meta");
        var (from, to) = (Floor(since / 1000, Minute), Floor(until / 1000, Minute) + Minute);
        (from, to) = (from < minutesFrom ? Floor(from, Hour) : from, to < minutesFrom ? Ceiling(to) : to);
        var hoursFrom = Math.Min(Ceiling(from), to);
        var hoursTo = Math.Max(Floor(to, Hour), hoursFrom);
        using var select = connection.PrepareOnce("""
            SELECT flow, first, last, event, connections, open, packets, bytes, reply_packets, reply_bytes FROM total
            WHERE width = ?1 AND start >= ?2 AND start < ?3 AND last >= ?4 AND first <= ?5
            """);
        var sums = new Dictionary<long, FlowSum>();
        foreach (var (width, start, end) in new[] { (Minute, from, hoursFrom), (Hour, hoursFrom, hoursTo), (Minute, hoursTo, to) })
        {
            select.Bind(1, width).Bind(2, start).Bind(3, end).Bind(4, since).Bind(5, until);
            while (select.Step())
            {
                cancellationToken.ThrowIfCancellationRequested();
                ref var sum = ref CollectionsMarshal.GetValueRefOrAddDefault(sums, select.Int64(0), out var isKnown);
                var counts = new TrafficCounts(select.Int64(4), select.Int64(5), select.Int64(6), select.Int64(7), select.Int64(8), select.Int64(9));
                sum = new FlowSum(isKnown ? sum.First : select.Int64(1), select.Int64(2), select.Int64(3), sum.Counts.Plus(counts), sum.Outcomes, sum.Tcp);
            }
            select.Reset();
            AddOutcomes(connection, sums, (width, start, end), since, until);
            foreach (var (flow, bucket) in TcpTable.Read(connection, (width, start, end), since, until))
            {
                if (sums.TryGetValue(flow, out var sum))
                    sums[flow] = sum with { Tcp = TcpStatistics.Sum(sum.Tcp, bucket.Statistics) };
            }
        }
        return sums;

        static long Ceiling(long seconds) => Floor(seconds + Hour - 1, Hour);
    }

    private static void AddOutcomes(
        SqliteConnection connection, Dictionary<long, FlowSum> sums, (long Width, long Start, long End) buckets, long since, long until)
    {
        if (!Has(connection, TrafficTable.Outcome))
            return;
        using var select = connection.PrepareOnce(
            "SELECT flow, kind, count, first, last FROM outcome WHERE width = ?1 AND start >= ?2 AND start < ?3 AND last >= ?4 AND first <= ?5");
        for (select.Bind(1, buckets.Width).Bind(2, buckets.Start).Bind(3, buckets.End).Bind(4, since).Bind(5, until); select.Step();)
        {
            var outcomes = TrafficOutcomes.Of(
                (TrafficOutcome)select.Int64(1), new OutcomeCount(select.Int64(2), FromUnixMs(select.Int64(3)), FromUnixMs(select.Int64(4))));
            if (sums.TryGetValue(select.Int64(0), out var sum))
                sums[select.Int64(0)] = sum with { Outcomes = sum.Outcomes.Plus(outcomes) };
        }
    }

    internal static T Decode<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type, string path)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw new JournalException($"read {path}", $"a record is damaged: {e.Message}", isTransient: false, e) { IsDamage = true };
        }
    }

    internal static DateTimeOffset FromUnixMs(long milliseconds) =>
        milliseconds >= DateTimeOffset.MinValue.ToUnixTimeMilliseconds() && milliseconds <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds)
            : throw new JournalException($"read {Name}", "a time is damaged", isTransient: false) { IsDamage = true };

    private readonly record struct FlowSum(long First, long Last, long Event, TrafficCounts Counts, TrafficOutcomes Outcomes, TcpStatistics? Tcp)
    {
        public TrafficRecord ToRecord(NodeName node, TrafficFlow flow) =>
            new(FromUnixMs(First), FromUnixMs(Last), node, Event, flow, Counts) { Outcomes = Outcomes, Tcp = Tcp };
    }
}
