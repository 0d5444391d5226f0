using Fabric.FlowRecords;

namespace Fabric.Diagnosis;

/// <summary>All attempts from one workload to one destination and port that a survey may diagnose.</summary>
/// <param name="attempts">The failures, and the successes that passed a faulty node.</param>
internal sealed class SurveyedConnection(List<Attempt> attempts, ClientHistory history)
{
    public List<Attempt> Attempts => attempts;

    /// <summary>Oldest first.</summary>
    public List<Attempt> Failures { get; } = attempts.FindAll(attempt => !attempt.IsSuccess);

    /// <summary>Those of the whole workload with this destination, oldest first.</summary>
    public List<Attempt> Successes { get; } = [.. history.SuccessesLike(attempts).Union(attempts.Where(a => a.IsSuccess)).OrderBy(a => a.Time)];

    public TrafficFlow Flow => attempts[^1].Flow;

    public long FailureCount => Failures.Sum(failure => failure.Count);

    public string ClientName => Destination.WorkloadOf(Flow.Source);

    public string TargetName => Flow.Service is { } service ? $"Service {service}" : Destination.WorkloadOf(Flow.Target);

    /// <summary>Null if the failures need attention.</summary>
    public NoiseKind? Noise { get; set; }

    /// <summary>Whether it has worked before its latest failure.</summary>
    public bool HasWorked => Successes is [var first, ..] && (Failures is not [.., var last] || first.Time <= last.Time);

    /// <summary>Whether it has failed lately. Successes may lie between the failures, so only a minute of them counts as a recovery.</summary>
    public bool IsFailingAt(DateTimeOffset end) => Failures is [.., var last] && end - last.Time <= Attempt.MaxGap
        && !(Successes is [.., var success] && success.Time - last.Time > TimeSpan.FromMinutes(1));

    public static List<SurveyedConnection> Group(IEnumerable<Attempt> attempts, ClientHistory history) =>
    [
        .. attempts.GroupBy(a => (Destination.WorkloadOf(a.Flow.Source), a.Flow.Source.Address.IsV6,
                a.Flow.Service?.Name ?? $"{a.Flow.RequestedAddress}", a.Protocol, a.RequestedPort))
            .Select(group => new SurveyedConnection([.. group], history)),
    ];

    public override string ToString() =>
        $"{ClientName} → {TargetName} ({DiagnosisText.Port(attempts[^1].Protocol, attempts[^1].RequestedPort)})";
}
