using System.Collections.Immutable;
using Fabric.DomainNames;
using Fabric.FlowRecords;

namespace Fabric.Diagnosis;

/// <summary>Merges the findings of routes into incidents.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class Incidents
{
    public static List<Incident> Of(IEnumerable<RoutePlan> plans, DateTimeOffset since) =>
    [
        .. Group(FindingsOf(plans)).Select(parts => Merge(parts, since))
            .OrderByDescending(incident => (incident.To ?? DateTimeOffset.MaxValue, incident.Attempts)),
    ];

    public static IEnumerable<RouteFinding> FindingsOf(IEnumerable<RoutePlan> plans) =>
        from plan in plans from route in plan.Routes from finding in WithLatestReasons(route.Findings) select new RouteFinding(plan, route, finding);

    /// <returns>The findings of each incident, oldest first.</returns>
    public static IEnumerable<List<RouteFinding>> Group(IEnumerable<RouteFinding> findings) =>
        findings.GroupBy(part => part.Finding.Key).SelectMany(GroupOverlapping).Where(IsReportable);

    /// <summary>A denial is one incident while other policies come and go beside those that cause it. Its findings get the last one's reason.</summary>
    private static IEnumerable<Finding> WithLatestReasons(List<Finding> findings)
    {
        var (following, latest) = (new Dictionary<(Leg?, DateTimeOffset), Finding>(), new Dictionary<Finding, Finding>(ReferenceEqualityComparer.Instance));
        foreach (var denial in findings.Where(finding => !finding.IsolatingPolicies.IsEmpty).OrderByDescending(finding => finding.Period.From))
        {
            var next = following.GetValueOrDefault((denial.Leg, denial.Period.To));
            latest[denial] = next is not null && next.IsolatingPolicies.Intersect(denial.IsolatingPolicies).Any() ? latest[next] : denial;
            following[(denial.Leg, denial.Period.From)] = denial;
        }
        return findings.Select(finding => latest.TryGetValue(finding, out var last) ? finding with { Subject = last.Subject, Reason = last.Reason } : finding);
    }

    private static IEnumerable<List<RouteFinding>> GroupOverlapping(IEnumerable<RouteFinding> parts)
    {
        var (group, end) = (new List<RouteFinding>(), DateTimeOffset.MinValue);
        foreach (var part in parts.OrderBy(part => part.Finding.Period.From))
        {
            if (group.Count > 0 && part.Finding.Period.From - end > TimeSpan.FromSeconds(1) && !PodReplacement.Continues(group, end, part))
            {
                yield return group;
                group = [];
            }
            group.Add(part);
            end = part.Finding.Period.To > end ? part.Finding.Period.To : end;
        }
        yield return group;
    }

    /// <summary>Filters out startup noise: every new pod or Service is briefly unreachable, which matters only if a client tried to connect.</summary>
    private static bool IsReportable(List<RouteFinding> parts) => parts.Exists(part => part.Finding is { Period.IsOpen: true } or { Failures.IsEmpty: false }
        || part.Finding.Period.To - part.Finding.Period.From > Attempt.Tolerance && (part.Finding.Cause is not (Cause.NoPod or Cause.NoEndpoint)
            || part.Route.Legs.Exists(leg => leg.Period.From < part.Finding.Period.From)));

    public static Incident Merge(List<RouteFinding> parts, DateTimeOffset since)
    {
        var period = new Period(parts[0].Finding.Period.From, parts.Max(part => part.Finding.Period.To));
        var latest = parts.MaxBy(part => (part.Finding.Period.To, part.Finding.Failures.Count))!;
        // The same attempt is recorded as unanswered on the client's node, and as denied on the target's.
        var attempts = parts.GroupBy(part => (part.Route.Source, part.Route.Protocol, part.Finding.Leg?.Address, part.Finding.Leg?.Port),
                part => part.Finding.Failures)
            .Sum(group => group.SelectMany(failures => failures).GroupBy(a => a.Flow.Lookup is null ? a.Node : default)
                .Select(Attempt.CountDistinct).DefaultIfEmpty().Max());
        string?[] evidence =
        [
            parts[0].Finding.Origin, PodReplacement.DescribeStart(parts[0]),
            latest.Finding.WasMasked ? "It would have been denied before too, but the packets did not get that far." : null,
            .. latest.Finding.Evidence, DescribeScope(parts, period),
            DescribeCounts(parts, period, attempts),
        ];
        return new Incident(latest.Finding.Cause, latest.Finding.Reason, period.From < since ? null : period.From, period.IsOpen ? null : period.To, attempts,
            [.. parts.SelectMany(part => part.Connections).Distinct()], ChangesOf(parts), [.. evidence.OfType<string>()], period.IsOpen ? latest.Finding.Remedy
                : null)
        {
            LikelyCause = latest.Finding.LikelyCause,
            Explanation = latest.Finding.Explanation,
            NotChecked = latest.Finding.NotChecked,
            IsFoundNow = parts.TrueForAll(part => part.Finding.IsFoundNow),
            IsDnsFailure = latest.Finding.Cause == Cause.Lookup,
            Example = latest.Question,
            Events = parts[0].Finding.Events,
            IsToResolver = parts.TrueForAll(part => part.Route.Port == DnsLayout.DnsPort && part.Plan.Role != PlanRole.Lookup),
            HadAttempts = attempts > 0 || LiesBetweenFailures(parts, period),
            LastSuccess = parts.Select(part => part.Plan).Distinct().SelectMany(plan => plan.Routes)
                .Where(route => (route.Source.IsV6, route.Protocol, route.Port) == (latest.Route.Source.IsV6, latest.Route.Protocol, latest.Route.Port))
                .SelectMany(route => route.Attempts, (_, p) => p.Attempt).Where(a => a is { IsSuccess: true, IsProbe: false } && a.Time < period.To)
                .Max(success => (DateTimeOffset?)success.Time),
            LastFailure = parts.SelectMany(part => part.Finding.Failures).Max(failure => (DateTimeOffset?)failure.Time),
        };
    }

    /// <summary>The changes with which it began. If their objects went back and forth during it, also the changes that came last.</summary>
    private static ImmutableArray<ObjectChange> ChangesOf(List<RouteFinding> parts)
    {
        var first = parts[0].Finding.Changes;
        return [.. first, .. parts[^1].Finding.Changes.Where(last => first.Any(change => IsFollowedBy(change, last)))];

        // Two nodes record the same change at slightly different times.
        static bool IsFollowedBy(ObjectChange earlier, ObjectChange later) =>
            earlier.Object == later.Object && earlier.At < later.At && (earlier.Action != later.Action || !earlier.Fields.SequenceEqual(later.Fields));
    }

    /// <summary>
    /// Whether the incident lies between a minute's first and last failure. Only those two have timestamps, so the attempts during this incident are
    /// counted with the incidents before and after it.
    /// </summary>
    private static bool LiesBetweenFailures(List<RouteFinding> parts, Period period) => parts.Exists(part => !part.Finding.IsMomentary
        && part.Route.Attempts.Exists(p => p.Attempt is { IsSuccess: false, Count: > 1 } a && a.PreviousTime < period.From && a.Time > period.To));

    /// <returns>Null if all queried connections are affected.</returns>
    private static string? DescribeScope(List<RouteFinding> parts, Period period)
    {
        if (parts.Exists(part => part.Plan != parts[0].Plan))
            return null;
        var last = new Period(period.To.AddMilliseconds(-1), period.To);
        var active = parts.FindAll(part => !period.IsOpen || part.Finding.Period.IsOpen);
        var routes = parts[0].Plan.Routes.FindAll(route => route.Client.Period.Overlaps(last));
        string?[] limits =
        [
            DescribeSubset("clients", active.Select(part => $"{part.Route.Client}"), routes.Select(route => $"{route.Client}")),
            active.Exists(part => part.Finding.Leg is null) ? null : DescribeSubset("endpoints", active.Select(part => $"{part.Finding.Leg!.Target}"),
                active.SelectMany(part => part.Route.Legs).Where(leg => leg.Period.Overlaps(last)).Select(leg => $"{leg.Target}")),
            DescribeSubset("ports", active.Select(part => part.Route.PortName), routes.Select(route => route.PortName)),
            DescribeSubset("IP families", active.Select(part => $"{part.Route.Source.Family}"), routes.Select(route => $"{route.Source.Family}")),
        ];
        return limits.OfType<string>().ToList() is [_, ..] subsets ? $"It affects only {DiagnosisText.List(subsets)}." : null;

        static string? DescribeSubset(string noun, IEnumerable<string> affected, IEnumerable<string> all) => all.Except(affected).Any()
            ? $"{affected.Distinct().Count()} of {all.Union(affected).Count()} {noun} ({DiagnosisText.List(affected.Order(StringComparer.Ordinal))})"
            : null;
    }

    private static string DescribeOutcome(TrafficOutcome? outcome) => outcome switch
    {
        null => "denied",
        TrafficOutcome.NoReply => "left without a reply",
        TrafficOutcome.Untracked => "given up",
        _ => TrafficOutcomes.NameOf(outcome.Value),
    };

    private static string? DescribeCounts(List<RouteFinding> parts, Period period, long attempts)
    {
        var failures = parts.SelectMany(part => part.Finding.Failures).ToList();
        if (failures is [.., { IsProbe: true } probe] && failures.TrueForAll(failure => failure.IsProbe))
            return probe.Flow.Lookup is null ? $"The probe was {DescribeOutcome(probe.Outcome)}."
                : $"The resolver {probe.Flow.Target.Address} gave the probe this answer.";
        if (failures is [.., { Flow.Lookup: not null } last])
            return $"The resolver {last.Flow.Target.Address} gave this answer {DiagnosisText.Count(attempts, "time")}, last at "
                + $"{DiagnosisText.Time(last.Time)}.";
        // Such a finding says itself what shows it.
        if (parts.TrueForAll(part => (part.Finding.Symptom & Symptom.NoFailure) != 0) && failures.Count == 0)
            return null;
        var successes = parts.SelectMany(part => part.Route.Attempts.Where(p => p.Attempt.IsSuccess && part.Finding.AppliesTo(p.Leg)), (_, p) => p.Attempt)
            .ToList();
        var successesDuring = Attempt.CountDistinct(successes.Where(attempt => period.Contains(attempt.Time, -Attempt.Tolerance)));
        var successesBefore = Attempt.CountDistinct(successes.Where(attempt => attempt.Time - period.From < Attempt.Tolerance && attempt.Time < period.To));
        if (failures.Count > 0 && failures.TrueForAll(failure => failure.Outcome == TrafficOutcome.NoSourcePort))
            return $"It was last seen at {DiagnosisText.Time(failures.Max(a => a.Time))}.";
        if (failures.Count > 0 && failures.TrueForAll(failure => failure.IsAfterHandshake))
        {
            var established = Attempt.CountDistinct(successes.Where(attempt => period.Contains(attempt.Time, Attempt.Tolerance)));
            return $"{DiagnosisText.Count(Math.Max(1, attempts), "connection")} failed after the handshake, the last at "
                + $"{DiagnosisText.Time(failures.Max(a => a.Time))}.{(established > 0 ? " New connections were still established." : "")}";
        }
        var outcome = parts[0].Finding.Cause == Cause.Policy
            ? "denied"
            : DiagnosisText.List(failures.Select(a => DescribeOutcome(a.Outcome)), "or");
        var failed = (attempts, parts[0].Finding.Cause) switch
        {
            ( > 0, _) =>
                $"{DiagnosisText.Count(attempts, "attempt")} {(attempts == 1 ? "was" : "were")} {outcome}, "
                + $"the last at {DiagnosisText.Time(failures.Max(a => a.Time))}.",
            (_, Cause.Mtu) => "Connections are established, but stall when they send large packets.",
            (_, Cause.SwitchDown or Cause.ConntrackFull) => "Attempts can't be recorded in this state.",
            _ when LiesBetweenFailures(parts, period) => "Its failed attempts are counted with the other incidents of that minute.",
            _ => "No failed attempt was recorded.",
        };
        return parts[0].Finding.Cause == Cause.Mtu ? failed : failed
            + (successesBefore > 0 ? $" {DiagnosisText.Count(successesBefore, "attempt")} succeeded before." : "")
            + (successesDuring > 0 ? $" {DiagnosisText.Count(successesDuring, "attempt")} succeeded meanwhile." : "");
    }
}

internal sealed record RouteFinding(RoutePlan Plan, ClientRoute Route, Finding Finding)
{
    public string Connection => $"{Plan.Connection.Source.Name} → {Plan.Connection.Target.Name} ({Route.PortName})";

    public IEnumerable<string> Connections => Plan.Role != PlanRole.Lookup ? [Connection]
        : Finding.Failures.Select(error => $"{error.Flow.Source.WorkloadName} → {error.Flow.Lookup!.Name}");

    /// <summary>Null unless a pod's failed attempts to an address show it.</summary>
    public WhyQuestion? Question => Route.Client.Pod is { } pod && Finding.Failures is [.., { Flow.Lookup: null } last]
        ? new WhyQuestion(pod, $"{last.Flow.RequestedAddress}", null, Route.Protocol, Route.Port == 0 ? null : Route.Port) : null;
}
