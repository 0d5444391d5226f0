using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>Finds the successes that follow a failure within its minute. Not thread-safe.</summary>
/// <remarks>
/// A minute's row has only its first and last success. These further times tell an outage that has ended from failures that come and go. They are stored
/// among the outcomes, with a count of 0 and kinds that no <see cref="TrafficOutcome"/> has.
/// </remarks>
public sealed class LaterSuccesses
{
    public const int EstablishedKind = 101, RepliesKind = 102;

    private const int MaxDestinations = 4096;

    private readonly Dictionary<(IpAddress Source, IpAddress Target, byte Protocol, ushort Port), DateTimeOffset> _firstFailures = [];
    private long _minute;

    /// <summary>From when a success follows the record's failures; null if it has none. Attempts overlap, and their times are not exact.</summary>
    public static DateTimeOffset? StartOf(TrafficRecord record) => record.Outcomes.Failed == 0 ? null
        : record.Outcomes.Entries().Where(entry => entry.Outcome != TrafficOutcome.Established).Min(entry => entry.Attempts.First).AddSeconds(2);

    /// <summary>Call it with all records of a batch before <see cref="Find"/>: a failure and a success may belong to different flows of a Service.</summary>
    public void Observe(TrafficRecord record)
    {
        var minute = TrafficFile.Floor(record.Last.ToUnixTimeSeconds(), TrafficFile.Minute);
        var hasClockStepped = minute < _minute - TrafficFile.Hour;
        if (minute > _minute || hasClockStepped)
        {
            _minute = minute;
            _firstFailures.Clear();
        }
        if (StartOf(record) is { } start && _firstFailures.Count < MaxDestinations && !(_firstFailures.GetValueOrDefault(KeyOf(record.Flow), start) < start))
            _firstFailures[KeyOf(record.Flow)] = start;
    }

    public IEnumerable<(int Kind, OutcomeCount Times)> Find(TrafficRecord record)
    {
        if (!_firstFailures.TryGetValue(KeyOf(record.Flow), out var failure))
            yield break;
        foreach (var (kind, successes) in new[] { (EstablishedKind, record.Outcomes.Established), (RepliesKind, record.Tcp?.Replies) })
        {
            if (successes?.Last > failure)
                yield return (kind, new OutcomeCount(0, successes.First > failure ? successes.First : successes.Last, successes.Last));
        }
    }

    private static (IpAddress, IpAddress, byte, ushort) KeyOf(TrafficFlow flow) =>
        (flow.Source.Address, flow.RequestedAddress, flow.Protocol, flow.Service?.Port ?? flow.Port);
}
