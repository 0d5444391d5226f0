using Fabric.FlowRecords;

namespace Fabric.Ui.Traffic;

/// <summary>How a client's connections to a server fare. A later value is more serious.</summary>
public enum EdgeHealth
{
    Healthy,

    /// <summary>Attempts failed or were denied, but not recently.</summary>
    FailedEarlier,

    /// <summary>A policy in audit mode would deny connections.</summary>
    Audit,

    /// <summary>Policies allow the attempts, and some or all of them fail.</summary>
    Failing,

    Denied,
}

/// <summary>Derives the health of connections from their flow records, and names it.</summary>
internal static class Health
{
    /// <summary>How long attempts must succeed after a failure. Otherwise one broken endpoint of a Service would make its health flap.</summary>
    private static readonly TimeSpan s_recoveryTime = TimeSpan.FromSeconds(30);

    /// <summary>How long a failure counts if no success follows. It is twice the longest delay with which the kubelet restarts a crashing client.</summary>
    private static readonly TimeSpan s_maxFailureAge = TimeSpan.FromMinutes(10);

    /// <param name="records">Those of one client, server and port, because a success on one port says nothing about another.</param>
    /// <param name="now">The end of the time range.</param>
    /// <returns>The health, and the record that decided it unless it is healthy.</returns>
    public static (EdgeHealth Health, TrafficRecord? Evidence) Of(IReadOnlyCollection<TrafficRecord> records, DateTimeOffset now)
    {
        var failed = records.Where(record => record.HasFailed).MaxBy(LastFailure);
        var lastSuccess = records.Max(LastSuccess) ?? DateTimeOffset.MinValue;
        if (failed is not null && now - LastFailure(failed) <= s_maxFailureAge && lastSuccess - LastFailure(failed) <= s_recoveryTime)
            return (failed.Flow.Verdict == TrafficVerdict.Denied ? EdgeHealth.Denied : EdgeHealth.Failing, failed);
        var audited = records.Where(record => record.Flow.Verdict == TrafficVerdict.Audit).MaxBy(record => record.Last);
        if (audited is not null && lastSuccess - audited.Last <= s_recoveryTime)
            return (EdgeHealth.Audit, audited);
        return (failed is null ? EdgeHealth.Healthy : EdgeHealth.FailedEarlier, failed);
    }

    /// <summary>A symbol and a word. Most lines are healthy, so these have no label.</summary>
    public static string Label(EdgeHealth health) => health switch
    {
        EdgeHealth.Healthy => "",
        EdgeHealth.FailedEarlier => "○ failed earlier",
        EdgeHealth.Audit => "! audit",
        EdgeHealth.Failing => "✗ failing",
        EdgeHealth.Denied => "⊘ denied",
    };

    private static DateTimeOffset LastFailure(TrafficRecord record) => record.Flow.Verdict == TrafficVerdict.Denied ? record.Last
        : record.Outcomes.Entries().Where(entry => entry.Outcome != TrafficOutcome.Established).Max(entry => entry.Attempts.Last);

    /// <remarks>Traffic without a known outcome, such as most UDP, counts as a success.</remarks>
    private static DateTimeOffset? LastSuccess(TrafficRecord record) => record.Flow.Verdict == TrafficVerdict.Denied ? null
        : record.Outcomes.Established?.Last ?? (record.HasFailed ? null : record.Last);
}
