using System.Collections.Immutable;
using Fabric.CommandLine.Checks;
using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Agent;

/// <summary>A workload's attempts to one destination, since they began to fail.</summary>
/// <param name="HasWorked">Whether this node has seen the workload succeed with the destination.</param>
internal sealed record FailureStreak(TrafficFlow Flow, DateTimeOffset First, DateTimeOffset Last, bool HasWorked)
{
    /// <summary>The failures of a rollout end sooner, or are a small share.</summary>
    private const int MinSeconds = 20, MinFailures = 3;
    private const double MinShare = 0.1;

    public long Failures { get; init; }

    public long Successes { get; init; }

    public DateTimeOffset? LastSuccess { get; init; }

    public bool IsOutage => (Last - First).TotalSeconds >= MinSeconds && Failures >= MinFailures && Failures >= MinShare * (Failures + Successes);
}

/// <summary>Follows the failed connections of this node's pods, by workload and destination. Not thread-safe.</summary>
internal sealed class FailureStreaks
{
    private const int MaxWorked = 16384, MaxStreaks = 1024, MaxStreaksOfWorkload = 32;

    /// <summary>A streak ends when this time has passed without a failure, and a success has followed.</summary>
    private static readonly TimeSpan s_recoveryTime = TimeSpan.FromSeconds(15), s_memory = TimeSpan.FromDays(1), s_silence = TimeSpan.FromMinutes(5);

    private readonly Dictionary<Destination, DateTimeOffset> _worked = [];
    private readonly Dictionary<string, Dictionary<Destination, FailureStreak>> _streaks = [];

    /// <summary>The workloads, as NAMESPACE/NAME, that have a streak.</summary>
    public IEnumerable<string> Workloads => _streaks.Keys;

    public IEnumerable<FailureStreak> OutagesOf(string workload) => _streaks.GetValueOrDefault(workload)?.Values.Where(streak => streak.IsOutage) ?? [];

    public void Add(IEnumerable<TrafficRecord> records, DateTimeOffset now)
    {
        var ofClients = records.Where(record =>
            record.Flow.Source is { Pod: not null } client && client.Node == record.Node && !CheckObjects.IsTestPod($"{client}"));
        // A batch may have the first success and the first failure.
        foreach (var record in ofClients.OrderBy(record => record.HasFailed))
        {
            if (SuccessesOf(record) is { } successes)
                AddSuccesses(record.Flow, successes);
            if (FailuresOf(record) is { } failures)
                AddFailures(record.Flow, failures);
        }
        foreach (var (workload, streaks) in _streaks)
        {
            foreach (var (destination, _) in streaks.Where(entry => HasEnded(entry.Value, now)))
                streaks.Remove(destination);
            if (streaks.Count == 0)
                _streaks.Remove(workload);
        }
        if (_worked.Count >= MaxWorked)
        {
            foreach (var (destination, _) in _worked.OrderBy(entry => entry.Value).Take(MaxWorked / 4).ToList())
                _worked.Remove(destination);
        }
    }

    private static bool HasEnded(FailureStreak streak, DateTimeOffset now) =>
        now - streak.Last > (streak.LastSuccess > streak.Last ? s_recoveryTime : s_silence);

    /// <summary>A connection that fails later was established first.</summary>
    private static OutcomeCount? SuccessesOf(TrafficRecord record) => record switch
    {
        { Flow.Lookup: not null } or { Flow.Verdict: TrafficVerdict.Denied } => null,
        { Tcp.Replies: { } replies } => replies with { Count = Math.Max(replies.Count, record.Outcomes.Established?.Count ?? 0) },
        { HasFailed: true, Outcomes.FailedToConnect: 0 } => null,
        _ => record.Outcomes.Established,
    };

    private static OutcomeCount? FailuresOf(TrafficRecord record) => record.Flow.Verdict == TrafficVerdict.Denied
        ? new OutcomeCount(record.Counts.Connections, record.First, record.Last)
        : record.Outcomes.Entries().Where(entry => entry.Outcome != TrafficOutcome.Established).Select(entry => entry.Attempts)
            .Aggregate((OutcomeCount?)null, OutcomeCount.Sum);

    private void AddSuccesses(TrafficFlow flow, OutcomeCount successes)
    {
        var streaks = _streaks.GetValueOrDefault(Destination.WorkloadOf(flow.Source));
        foreach (var destination in Destination.AllOf(flow).Concat(Destination.NamesOf(flow)))
        {
            if (_worked.Count < MaxWorked || _worked.ContainsKey(destination))
                _worked[destination] = successes.Last;
            if (streaks?.GetValueOrDefault(destination) is { } streak && successes.Last > streak.First)
                streaks[destination] = streak with { Successes = streak.Successes + successes.Count, LastSuccess = successes.Last };
        }
    }

    private void AddFailures(TrafficFlow flow, OutcomeCount failures)
    {
        var (workload, destinations) = (Destination.WorkloadOf(flow.Source),
            (flow.Lookup is null ? Destination.AllOf(flow) : Destination.NamesOf(flow)).ToList());
        var hasWorked = destinations.Exists(destination => _worked.TryGetValue(destination, out var time) && failures.Last - time < s_memory);
        var streaks = _streaks.GetValueOrDefault(workload) ?? [];
        var isFull = streaks.Count >= MaxStreaksOfWorkload || _streaks.Count >= MaxStreaks;
        // A scan must not take the places of the connections that have worked.
        if (streaks.GetValueOrDefault(destinations[0]) is var known && known is null && isFull && (!hasWorked || streaks.Count >= 2 * MaxStreaksOfWorkload))
            return;
        known ??= new FailureStreak(flow, failures.First, failures.Last, hasWorked);
        streaks[destinations[0]] = known with
        {
            Flow = flow, Last = failures.Last > known.Last ? failures.Last : known.Last, Failures = known.Failures + failures.Count,
            HasWorked = known.HasWorked || hasWorked,
        };
        _streaks[workload] = streaks;
    }
}
