using System.Runtime.InteropServices;
using Fabric.Actors;
using Fabric.Policy;
using static Fabric.FlowRecords.TrafficFile;

namespace Fabric.FlowRecords;

/// <summary>Makes room in a full file of flow records, at the expense of the clients that take the most of it.</summary>
/// <remarks>
/// The largest namespaces give way, and in each of them the largest workloads. These lose their denied and failed attempts first, and then their
/// oldest connections. Each deletion is stored as a loss, in the same transaction.
/// </remarks>
internal sealed class TrafficEviction
{
    /// <summary>The approximate size of a flow's sums in one bucket, with its outcomes.</summary>
    private const int BucketBytes = 100;

    /// <summary>Limits the write-ahead log.</summary>
    private const int RowsPerTransaction = 5000;

    /// <summary>A round deletes this part of the records. Measuring reads the whole file, so it must be rare.</summary>
    private const double RoundPart = 0.125;

    private readonly SqliteConnection _connection;
    private readonly TrafficNotes _notes;
    private readonly Share _file = new(null);
    private readonly Dictionary<long, StoredFlow> _flows = [];
    private readonly SortedSet<long> _hours = [];

    public TrafficEviction(SqliteConnection connection, TrafficNotes notes)
    {
        (_connection, _notes) = (connection, notes);
        MeasureFlows();
        MeasureBuckets();
        foreach (var pod in ReadPods())
            pod.Share.Add(pod.Bytes);
    }

    /// <returns>False if nothing is left to delete.</returns>
    public bool EvictRound()
    {
        var before = _file.Bytes;
        _file.Assign((long)Math.Ceiling(before * RoundPart));
        foreach (var onlyFailed in (bool[])[true, false])
        {
            foreach (var hour in _hours.TakeWhile(_ => _file.HasExcess))
                EvictFlows(hour, onlyFailed);
        }
        EvictPods();
        _connection.Execute("PRAGMA incremental_vacuum");
        return _file.Bytes < before;
    }

    private Share ShareOf(TrafficFlow flow) => flow.Source switch
    {
        { Namespace: { } ns } pod => _file[ns][pod.WorkloadName],
        // External addresses cost nothing, so they share what their target has.
        { Kind: TrafficEndKind.External } => _file["(external)"][flow.Target.WorkloadName],
        var other => _file[$"({other.Kind})"][$"{other}"],
    };

    private void MeasureFlows()
    {
        using var select = _connection.PrepareOnce("SELECT id, json FROM flow");
        while (select.Step())
        {
            var flow = TrafficReader.Decode(select.Utf8(1), StoredTrafficJson.Default.TrafficFlow, _connection.Path);
            var stored = new StoredFlow(ShareOf(flow), flow.Verdict == TrafficVerdict.Denied || flow.Lookup is not null) { Bytes = select.Utf8(1).Length };
            stored.Share.Add(stored.Bytes);
            _flows[select.Int64(0)] = stored;
        }
    }

    private void MeasureBuckets()
    {
        using var select = _connection.PrepareOnce("SELECT width, start, flow FROM total");
        while (select.Step())
        {
            ref var flow = ref CollectionsMarshal.GetValueRefOrAddDefault(_flows, select.Int64(2), out var isKnown);
            if (!isKnown)
                flow = new StoredFlow(_file["(unreadable)"], IsFailure: true);
            flow.Share.Add(BucketBytes);
            if (select.Int64(0) == Minute)
            {
                flow.Bytes += BucketBytes;
                continue;
            }
            flow.Hours++;
            _hours.Add(select.Int64(1));
        }
    }

    private void EvictFlows(long hour, bool onlyFailed)
    {
        var minutes = string.Join(',', Enumerable.Range(0, (int)(Hour / Minute)).Select(minute => hour + minute * Minute));
        foreach (var chunk in ChooseFlows(hour, onlyFailed).Chunk(RowsPerTransaction))
        {
            _connection.InWriteTransaction(() =>
            {
                // The plus sign makes SQLite scan the range of each bucket, instead of seeking each flow in each.
                var flows = $"flow BETWEEN {chunk[0].Flow} AND {chunk[^1].Flow} AND +flow IN ({string.Join(',', chunk.Select(row => row.Flow))})";
                foreach (var table in TrafficTable.OfFlows)
                {
                    _connection.Execute($"DELETE FROM {table.Name} WHERE width = {Hour} AND start = {hour} AND {flows}");
                    _connection.Execute($"DELETE FROM {table.Name} WHERE width = {Minute} AND start IN ({minutes}) AND {flows}");
                }
                var unused = chunk.Select(row => row.Flow).Where(id => _flows[id].Hours == 0);
                _connection.Execute($"DELETE FROM flow WHERE id IN ({string.Join(',', unused)})");
                AddLoss(onlyFailed ? TrafficLossKind.Denied : TrafficLossKind.Flows, chunk.Min(row => row.First), chunk.Max(row => row.Last), chunk.Length);
            });
        }
    }

    private List<(long Flow, long First, long Last)> ChooseFlows(long hour, bool onlyFailed)
    {
        const string Outcomes = "FROM outcome WHERE width = total.width AND start = total.start AND flow = total.flow";
        using var select = _connection.PrepareOnce($"""
            SELECT flow, first, last, NOT EXISTS(SELECT 1 {Outcomes} AND kind = {(int)TrafficOutcome.Established}) AND max(1, connections) <= (
              SELECT sum(count) {Outcomes} AND kind IN ({(int)TrafficOutcome.Refused}, {(int)TrafficOutcome.Unanswered}, {(int)TrafficOutcome.Unreachable}))
            FROM total WHERE width = {Hour} AND start = {hour} ORDER BY flow
            """);
        var chosen = new List<(long, long, long)>();
        while (_file.HasExcess && select.Step())
        {
            ref var flow = ref CollectionsMarshal.GetValueRefOrNullRef(_flows, select.Int64(0));
            var hasFailed = flow.IsFailure || select.Int64(3) != 0;
            if (!flow.Share.HasExcess || onlyFailed && !hasFailed)
                continue;
            flow.Hours--;
            flow.Share.Remove(BucketBytes + (flow.Hours == 0 ? flow.Bytes : 0));
            chosen.Add((select.Int64(0), select.Int64(1), select.Int64(2)));
        }
        return chosen;
    }

    private void EvictPods() => _connection.InWriteTransaction(() =>
    {
        using var delete = _connection.PrepareOnce("DELETE FROM pod WHERE name = ?1");
        foreach (var pod in ReadPods().Where(pod => pod.Share.HasExcess))
        {
            delete.Bind(1, pod.Key).Run();
            pod.Share.Remove(pod.Bytes);
            AddLoss(TrafficLossKind.Flows, pod.First, pod.Last, 1);
        }
    });

    /// <returns>The oldest first. A namespace's pods have one share, beside those of its workloads' flows.</returns>
    private List<(string Key, Share Share, long Bytes, long First, long Last)> ReadPods()
    {
        using var select = _connection.PrepareOnce("SELECT name, length(json), first, last FROM pod");
        var pods = new List<(string Key, Share Share, long Bytes, long First, long Last)>();
        while (select.Step())
            pods.Add((select.Text(0), _file[select.Text(0).Split('/')[0]]["(pods)"], select.Int64(1), select.Int64(2), select.Int64(3)));
        return [.. pods.OrderBy(pod => pod.Last)];
    }

    private void AddLoss(TrafficLossKind kind, long first, long last, long count) =>
        _notes.Add(kind, TrafficLossCause.Size, TrafficReader.FromUnixMs(first), TrafficReader.FromUnixMs(last), count);

    /// <param name="IsFailure">Whether it has no connections, whatever its outcomes.</param>
    private record struct StoredFlow(Share Share, bool IsFailure)
    {
        /// <summary>Its JSON and its minutes, which go with its last hour.</summary>
        public int Bytes { get; set; }

        public int Hours { get; set; }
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
