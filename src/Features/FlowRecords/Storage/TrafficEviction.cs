using System.Runtime.InteropServices;
using Fabric.Actors;
using Fabric.Policy;
using static Fabric.FlowRecords.TrafficFile;
using static Fabric.FlowRecords.TrafficTrimmer;

namespace Fabric.FlowRecords;

/// <summary>Makes room in a full file of flow records, at the expense of the clients that take the most of it.</summary>
/// <remarks>
/// The largest namespaces give way, and in each of them the largest workloads. These lose their denied and failed attempts first, and then their
/// oldest connections. Each deletion is stored as a loss, in the same transaction. Records are written between its steps, and only
/// those that it has measured are deleted.
/// </remarks>
internal sealed class TrafficEviction(SqliteConnection connection, TrafficNotes notes)
{
    /// <summary>The approximate size of a flow's sums in one bucket, with its outcomes.</summary>
    private const int BucketBytes = 100;

    private readonly Share _file = new(null);
    private readonly Dictionary<long, StoredFlow> _flows = [];
    private readonly SortedSet<long> _hours = [];

    public bool HasDeleted { get; private set; }

    /// <param name="part">The part of the records to delete.</param>
    /// <returns>The steps, as <see cref="TrafficTrimmer"/> takes them.</returns>
    public IEnumerable<int> Evict(double part)
    {
        foreach (var rows in Measure(Hour).Concat(Measure(Minute)))
            yield return rows;
        var pods = ReadPods();
        pods.ForEach(pod => pod.Share.Add(pod.Bytes));
        _file.Assign((long)Math.Ceiling(_file.Bytes * part));
        foreach (var onlyFailed in (bool[])[true, false])
        {
            foreach (var rows in _hours.SelectMany(hour => EvictFlows(hour, onlyFailed)))
                yield return rows;
        }
        EvictPods();
    }

    private Share ShareOf(TrafficFlow flow) => flow.Source switch
    {
        { Namespace: { } ns } pod => _file[ns][pod.WorkloadName],
        // External addresses cost nothing, so they share what their target has.
        { Kind: TrafficEndKind.External } => _file["(external)"][flow.Target.WorkloadName],
        var other => _file[$"({other.Kind})"][$"{other}"],
    };

    private IEnumerable<int> Measure(long width)
    {
        var after = (Start: long.MinValue, Flow: long.MinValue);
        while (MeasurePage(width, ref after) is > 0 and var rows)
            yield return rows;
    }

    private int MeasurePage(long width, ref (long Start, long Flow) after)
    {
        using var select = connection.PrepareOnce(
            $"SELECT start, flow FROM total WHERE width = {width} AND (start, flow) > (?1, ?2) ORDER BY start, flow LIMIT {RowsPerStep}");
        using var json = PrepareFlowQuery();
        var rows = 0;
        for (select.Bind(1, after.Start).Bind(2, after.Flow); select.Step(); rows++)
        {
            after = (select.Int64(0), select.Int64(1));
            if (width == Hour)
                MeasureHour(after.Flow, after.Start, json);
            else
                MeasureMinute(after.Flow);
        }
        return rows;
    }

    private void MeasureHour(long id, long hour, SqliteStatement json)
    {
        if (!_flows.TryGetValue(id, out var stored))
        {
            var (flow, bytes) = ReadFlow(json, id);
            var isFailure = flow is null or { Verdict: TrafficVerdict.Denied } or { Lookup: not null };
            stored = new StoredFlow(flow is null ? _file["(unreadable)"] : ShareOf(flow), isFailure) { Bytes = bytes };
            stored.Share.Add(bytes);
        }
        stored.Share.Add(BucketBytes);
        _flows[id] = stored with { Hours = stored.Hours + 1, LastHour = hour };
        _hours.Add(hour);
    }

    private void MeasureMinute(long id)
    {
        if (!_flows.TryGetValue(id, out var stored))
            return;
        stored.Share.Add(BucketBytes);
        _flows[id] = stored with { Bytes = stored.Bytes + BucketBytes };
    }

    private SqliteStatement PrepareFlowQuery() => connection.PrepareOnce("SELECT json FROM flow WHERE id = ?1");

    private (TrafficFlow? Flow, int Bytes) ReadFlow(SqliteStatement json, long id)
    {
        json.Reset();
        return json.Bind(1, id).Step()
            ? (TrafficReader.Decode(json.Utf8(0), StoredTrafficJson.Default.TrafficFlow, connection.Path), json.Utf8(0).Length) : (null, 0);
    }

    private IEnumerable<int> EvictFlows(long hour, bool onlyFailed)
    {
        var after = long.MinValue;
        for (var rows = RowsPerStep; rows == RowsPerStep && _file.HasExcess;)
        {
            (rows, var chosen) = ChooseFlows(hour, onlyFailed, ref after);
            if (chosen.Count > 0)
                connection.InWriteTransaction(() => Delete(hour, chosen, onlyFailed ? TrafficLossKind.Denied : TrafficLossKind.Flows));
            yield return rows;
        }
    }

    private void Delete(long hour, List<Bucket> buckets, TrafficLossKind kind)
    {
        var minutes = string.Join(',', Enumerable.Range(0, (int)(Hour / Minute)).Select(minute => hour + minute * Minute));
        // The plus sign makes SQLite scan the range of each bucket, instead of seeking each flow in each.
        var flows = $"flow BETWEEN {buckets[0].Flow} AND {buckets[^1].Flow} AND +flow IN ({string.Join(',', buckets.Select(row => row.Flow))})";
        foreach (var table in TrafficTable.OfFlows)
        {
            connection.Execute($"DELETE FROM {table.Name} WHERE width = {Hour} AND start = {hour} AND {flows}");
            connection.Execute($"DELETE FROM {table.Name} WHERE width = {Minute} AND start IN ({minutes}) AND {flows}");
        }
        var unused = buckets.Select(row => row.Flow).Where(id => _flows[id].Hours == 0);
        // A flow may have got a newer hour since it was measured.
        connection.Execute($"""
            DELETE FROM flow WHERE id IN ({string.Join(',', unused)})
              AND NOT EXISTS(SELECT 1 FROM total WHERE width = {Hour} AND start = flow.hour AND total.flow = flow.id)
            """);
        foreach (var lost in buckets.GroupBy(row => row.Scope))
            AddLoss(kind, lost.Key, lost.Min(row => row.First), lost.Max(row => row.Last), lost.Count());
    }

    private (int Rows, List<Bucket> Chosen) ChooseFlows(long hour, bool onlyFailed, ref long after)
    {
        const string Outcomes = "FROM outcome WHERE width = total.width AND start = total.start AND flow = total.flow";
        using var select = connection.PrepareOnce($"""
            SELECT flow, first, last, NOT EXISTS(SELECT 1 {Outcomes} AND kind = {(int)TrafficOutcome.Established}) AND max(1, connections) <= (
              SELECT sum(count) {Outcomes} AND kind IN ({(int)TrafficOutcome.Refused}, {(int)TrafficOutcome.Unanswered}, {(int)TrafficOutcome.Unreachable}))
            FROM total WHERE width = {Hour} AND start = {hour} AND flow > ?1 ORDER BY flow LIMIT {RowsPerStep}
            """);
        using var json = PrepareFlowQuery();
        var (rows, chosen) = (0, new List<Bucket>());
        for (select.Bind(1, after); _file.HasExcess && select.Step(); rows++)
        {
            var id = after = select.Int64(0);
            if (!_flows.TryGetValue(id, out var flow) || flow.Hours == 0 || hour > flow.LastHour)
                continue;
            var hasFailed = flow.IsFailure || select.Int64(3) != 0;
            if (!flow.Share.HasExcess || onlyFailed && !hasFailed)
                continue;
            _flows[id] = flow with { Hours = flow.Hours - 1 };
            flow.Share.Remove(BucketBytes + (flow.Hours == 1 ? flow.Bytes : 0));
            var namespaces = !onlyFailed && ReadFlow(json, id).Flow is { } lost ? FlowNamespaces.Of(lost) : null;
            chosen.Add(new Bucket(id, select.Int64(1), select.Int64(2), LossScope.Of(namespaces)));
        }
        return (rows, chosen);
    }

    private void EvictPods() => connection.InWriteTransaction(() =>
    {
        using var delete = connection.PrepareOnce("DELETE FROM pod WHERE name = ?1");
        foreach (var pod in ReadPods().Where(pod => pod.Share.HasExcess))
        {
            delete.Bind(1, pod.Key).Run();
            pod.Share.Remove(pod.Bytes);
            AddLoss(TrafficLossKind.Flows, LossScope.Of([pod.Key.Split('/')[0]]), pod.First, pod.Last, 1);
        }
    });

    /// <returns>The oldest first. A namespace's pods have one share, beside those of its workloads' flows.</returns>
    private List<(string Key, Share Share, long Bytes, long First, long Last)> ReadPods()
    {
        using var select = connection.PrepareOnce("SELECT name, length(json), first, last FROM pod");
        var pods = new List<(string Key, Share Share, long Bytes, long First, long Last)>();
        while (select.Step())
            pods.Add((select.Text(0), _file[select.Text(0).Split('/')[0]]["(pods)"], select.Int64(1), select.Int64(2), select.Int64(3)));
        return [.. pods.OrderBy(pod => pod.Last)];
    }

    private void AddLoss(TrafficLossKind kind, LossScope scope, long first, long last, long count)
    {
        notes.Add(kind, TrafficLossCause.Size, scope, TrafficReader.FromUnixMs(first), TrafficReader.FromUnixMs(last), count);
        HasDeleted = true;
    }

    private readonly record struct Bucket(long Flow, long First, long Last, LossScope Scope);

    /// <param name="IsFailure">Whether it has no connections, whatever its outcomes.</param>
    private readonly record struct StoredFlow(Share Share, bool IsFailure)
    {
        /// <summary>Its JSON and its minutes, which go with its last hour.</summary>
        public int Bytes { get; init; }

        public int Hours { get; init; }

        public long LastHour { get; init; }
    }

    /// <summary>What the file, a namespace or a workload takes, and how much of that it must give up.</summary>
    private sealed class Share(Share? parent)
    {
        private Dictionary<string, Share>? _parts;
        private long _excess;

        public long Bytes { get; private set; }

        public bool HasExcess => _excess > 0 && parent?.HasExcess != false;

        public Share this[string name] => CollectionsMarshal.GetValueRefOrAddDefault(_parts ??= [], name, out _) ??= new Share(this);

        public void Add(long bytes)
        {
            Bytes += bytes;
            parent?.Add(bytes);
        }

        public void Remove(long bytes)
        {
            (Bytes, _excess) = (Bytes - bytes, _excess - bytes);
            parent?.Remove(bytes);
        }

        /// <summary>Cuts the largest parts down to one size, so that they give up these bytes together.</summary>
        public void Assign(long excess)
        {
            _excess = excess;
            Share[] parts = [.. _parts?.Values.OrderByDescending(part => part.Bytes).ToArray() ?? []];
            var (sum, level) = (0L, 0L);
            for (var cut = 1; cut <= parts.Length; cut++)
            {
                sum += parts[cut - 1].Bytes;
                level = (sum - excess) / cut;
                if (cut == parts.Length || level >= parts[cut].Bytes)
                    break;
            }
            foreach (var part in parts)
                part.Assign(Math.Max(0, part.Bytes - level));
        }
    }
}
