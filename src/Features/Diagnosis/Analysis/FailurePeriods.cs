using Fabric.FlowRecords;

namespace Fabric.Diagnosis;

/// <summary>Finds when a run of failed attempts began, and whether it has ended.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class FailurePeriods(ClientRoute route, DateTimeOffset endTime)
{
    /// <summary>Failures that come at random are this many of their mean gaps apart in less than 1 % of the cases.</summary>
    private const double IntermittentGaps = 5;

    private const double OutageGaps = 1.5;

    /// <summary>Whether the next failure of a run is not yet overdue. One success does not end failures that come and go.</summary>
    public static bool IsRecurring(IReadOnlyList<Attempt> failures, bool isIntermittent, DateTimeOffset end)
    {
        var (count, quiet) = (Attempt.CountDistinct(failures), end - failures[^1].Time);
        var meanGap = count < 2 ? TimeSpan.Zero : (failures[^1].Time - failures[0].Time) / (count - 1);
        return quiet < Attempt.MaxGap
            && (isIntermittent ? quiet < meanGap * IntermittentGaps + Attempt.Tolerance : quiet < meanGap * OutageGaps);
    }

    /// <summary>Whether a success lies between the failures. Their times are not exact, and attempts overlap.</summary>
    public static bool IsInterleaved(IReadOnlyList<Attempt> failures, IEnumerable<DateTimeOffset> successes) =>
        successes.Any(time => new Period(failures[0].Time, failures[^1].Time).Contains(time, TimeSpan.FromSeconds(-2)));

    /// <summary>Whether connections also succeed within a failure's period.</summary>
    public bool IsPartial(Leg? leg, List<Attempt> failures) =>
        IsIntermittent(leg, failures) || PeriodOf(leg, failures).IsOpen && !IsSuperseded(leg, failures[^1]);

    /// <summary>Separates a continuous outage from the sporadic losses before it.</summary>
    public List<Attempt>[] SplitAtLastSuccess(Leg? leg, List<Attempt> failures)
    {
        // A TLS handshake has replies too, so a reply does not show that a connection was not reset or closed afterwards.
        var success = failures[0].Outcome is TrafficOutcome.Reset or TrafficOutcome.Closed ? null : LastSuccessBefore(leg, failures[^1]);
        var hasRecovered = SuccessesOf(leg, failures[0]).Any(time => time > failures[^1].Time && time - failures[^1].Time < Attempt.Tolerance);
        return success > failures[0].Time + Attempt.Tolerance && failures[^1].Time - success > 2 * Attempt.Tolerance && !hasRecovered
            ? [failures.FindAll(failure => failure.Time < success), failures.FindAll(failure => failure.Time >= success)]
            : [failures];
    }

    /// <summary>The period of a failure, which ends at the next attempt with a different outcome, or when the target is removed.</summary>
    public Period PeriodOf(Leg? leg, List<Attempt> failures)
    {
        var (last, start) = (failures[^1], StartOf(leg, failures[0]));
        var removed = (leg?.Period ?? route.Client.Period).To;
        var next = NextChange(leg, last);
        var end = next < removed ? next.Value : removed;
        // A connection keeps stalling after its target is gone, until its client notices.
        if (last.Outcome == TrafficOutcome.Stalled && route.Client.Period.IsOpen && removed < last.Time && endTime - last.Time < 3 * Attempt.Tolerance)
            return Period.Since(start);
        if (next < removed && removed == DateTimeOffset.MaxValue && last.Outcome is not null && !IsSuperseded(leg, last)
            && IsRecurring(failures, IsIntermittent(leg, failures), endTime))
            return Period.Since(start);
        // The rules must allow the connection by now: otherwise a rule finding would already explain the denial.
        var isOver = (end < endTime ? end : endTime) - last.Time > Attempt.MaxGap || end < last.Time
            || last.Outcome is null && leg?.IsFullyTraced == true;
        // A proxy follows new endpoints with a delay, which must not count as an outage until the client tries again.
        var isProxyDelay = leg is null && route.Legs.Exists(other => (failures[0].Time - other.Period.From).Duration() < Attempt.Tolerance
            && (last.Time - other.Period.From).Duration() < Attempt.Tolerance);
        return new Period(start, isOver || next is null && (isProxyDelay || IsIsolated(leg, failures)) ? last.Time : end);
    }

    /// <summary>Whether a single connection was reset or closed, and a later one was not. Its reply may be unrecorded, or dated before the failure.</summary>
    private bool IsIsolated(Leg? leg, List<Attempt> failures)
    {
        var failure = failures[^1];
        if (failure.Outcome is not (TrafficOutcome.Reset or TrafficOutcome.Closed) || Attempt.CountDistinct(failures) > 1)
            return false;
        // A newer connection may still fail in the same way.
        var handshakes = AttemptsOf(leg)
            .Where(a => a.IsSuccess && failure.Time - a.Time < Attempt.Tolerance && endTime - a.Time > 2 * Attempt.Tolerance).ToList();
        // Polling can date the failed connection's own handshake after its failure, so a single handshake of that moment proves nothing.
        return handshakes.Exists(a => a.Time - failure.Time > Attempt.Tolerance)
            || handshakes.FindAll(a => a.Count > 0) is [_, .., var latest] && latest.Time >= failure.Time;
    }

    private bool IsIntermittent(Leg? leg, List<Attempt> failures) => IsInterleaved(failures, SuccessesOf(leg, failures[0]))
        // The replies between the failures of idle connections have no timestamps.
        || failures[0].IsAfterHandshake && new SocketFailures(route, leg, failures) is { Count: > 1 } sockets && sockets.IsMost(sockets.Statistics.IdleFailures)
            && SuccessesOf(leg, failures[0]).Any(time => time > failures[0].Time);

    /// <summary>A handshake proves nothing against a failure that comes after it. Only a reply does.</summary>
    private IEnumerable<DateTimeOffset> SuccessesOf(Leg? leg, Attempt failure) => failure.IsAfterHandshake && route.Client.Node is not null
        ? route.RepliesFrom(leg)
        : AttemptsOf(leg).Where(attempt => attempt.IsSuccess).Select(attempt => attempt.Time);

    private IEnumerable<Attempt> AttemptsOf(Leg? leg) => route.Attempts.Where(p => leg is null || p.Leg == leg).Select(p => p.Attempt);

    private DateTimeOffset? LastSuccessBefore(Leg? leg, Attempt failure) =>
        SuccessesOf(leg, failure).Where(time => time <= failure.Time).Max(time => (DateTimeOffset?)time);

    /// <summary>Whether attempts have failed in another way since, and none has succeeded.</summary>
    private bool IsSuperseded(Leg? leg, Attempt last) => !SuccessesOf(leg, last).Any(time => time > last.Time);

    private DateTimeOffset? NextChange(Leg? leg, Attempt last)
    {
        var next = AttemptsOf(leg).FirstOrDefault(a => a.Time > last.Time && a.Outcome != last.Outcome && !a.IsAfterHandshake
            && !(a.IsSuccess && last.IsAfterHandshake && route.Client.Node is not null));
        // Only a few of a minute's successes have timestamps, and a later one does not show when connections recovered.
        var handshake = next is { IsSuccess: true, PreviousTime: not null } && next.Time > last.Time.AddSeconds(1) ? last.Time.AddSeconds(1) : next?.Time;
        return last.IsAfterHandshake ? SuccessesOf(leg, last).Where(time => time > last.Time).Select(time => (DateTimeOffset?)time).Append(handshake).Min()
            : handshake;
    }

    /// <summary>The start of a failure. If attempts were already failing, this is the last success or the end of the previous cause.</summary>
    private DateTimeOffset StartOf(Leg? leg, Attempt first) => first.PreviousTime is not { } previous ? first.Time
        : route.Findings.Where(other => other.AppliesTo(leg) && other.Period.To <= first.Time).Select(other => other.Period.To)
            .Append(previous).Append(LastSuccessBefore(leg, first) ?? previous).Max();
}
