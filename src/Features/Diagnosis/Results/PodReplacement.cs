namespace Fabric.Diagnosis;

/// <summary>Recognizes a failure that outlasts its pods, as in a scale to zero and back, so that it keeps its date and its cause.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class PodReplacement
{
    /// <summary>Whether a new pod's finding continues an earlier failure with the same reason.</summary>
    /// <param name="earlier">The findings of that failure.</param>
    /// <param name="end">When the last of them ended.</param>
    public static bool Continues(List<RouteFinding> earlier, DateTimeOffset end, RouteFinding next)
    {
        var (finding, pause) = (next.Finding, new Period(end, next.Finding.Period.From));
        var start = finding.Leg?.Period.From ?? next.Route.Client.Period.From;
        var plans = earlier.Select(part => part.Plan).Distinct().Where(plan => NamesOf(plan) == NamesOf(next.Plan)).ToList();
        if (start < end || plans.Count == 0 || finding.Changes.Any(change => change.Action == ObjectChange.Created && change.At > end))
            return false;
        var routes = plans.Append(next.Plan).Distinct().SelectMany(plan => plan.Routes)
            .Where(route => (route.Protocol, route.Port) == (next.Route.Protocol, next.Route.Port)).ToList();
        // A failure that only attempts reveal begins with the new pod's first attempt, so the time until then says nothing.
        var isObserved = finding.Failures is [var first, ..] && first.Time == finding.Period.From;
        return !routes.Exists(route => route.Attempts.Exists(p => p.Attempt.IsSuccess && pause.Contains(p.Attempt.Time))
            || route.Legs.Exists(leg => !(isObserved && leg.Period.From >= end) && WasFaultless(route, leg, pause)));
    }

    /// <returns>Null unless the incident's first finding is a denial that began with a pod's start.</returns>
    public static string? DescribeStart(RouteFinding first) =>
        first.Finding is { Cause: Cause.Policy } denial && PolicyFindings.StartedPod(first.Route, denial.Leg, denial.Period) is { } pod
            ? $"It has been denied since pod {pod} started."
            : null;

    private static (string, string) NamesOf(RoutePlan plan) => (plan.Connection.Source.Name, plan.Connection.Target.Name);

    /// <summary>Whether the leg had no finding for a while, which means that the failure was repaired.</summary>
    private static bool WasFaultless(ClientRoute route, Leg leg, Period pause) =>
        leg.Period.Intersect(pause).Except(route.Findings.Where(finding => finding.AppliesTo(leg)).Select(finding => finding.Period))
            .Any(faultless => faultless.To - faultless.From > Attempt.Tolerance);
}
