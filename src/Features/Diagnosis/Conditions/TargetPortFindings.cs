namespace Fabric.Diagnosis;

/// <summary>Extends a wrong <c>targetPort</c> to the clients and endpoints that have had no attempt since: it is a fault of the whole Service.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class TargetPortFindings
{
    public static void Extend(RoutePlan plan)
    {
        var legsByPort = plan.Routes.Where(route => !route.Frontends.IsEmpty).SelectMany(route => route.Legs, (route, leg) => (Route: route, Leg: leg))
            .GroupBy(p => (p.Route.Protocol, p.Route.Port, TargetPort: p.Leg.Port));
        foreach (var legs in legsByPort)
            Extend([.. legs]);
    }

    /// <param name="legs">Those from one port of the Service to one port of its endpoints.</param>
    private static void Extend(List<(ClientRoute Route, Leg Leg)> legs)
    {
        var observed = legs.SelectMany(p => p.Route.Findings.Where(finding => finding.Leg == p.Leg))
            .Where(finding => finding is { Cause: Cause.WrongPort, Period.IsOpen: true, Failures.IsEmpty: false }).MinBy(finding => finding.Period.From);
        // Some pods listen on the port, as during a rollout that moves it.
        if (observed is null || legs.Exists(p => AttemptsOf(p.Route, p.Leg).Any(attempt => attempt.IsSuccess)))
            return;
        var untried = legs.FindAll(p => p.Leg.Period.IsOpen && !AttemptsOf(p.Route, p.Leg).Any()
            && !p.Route.Findings.Exists(finding => finding.Period.IsOpen && finding.AppliesTo(p.Leg)));
        foreach (var (route, leg) in untried)
            route.Findings.Add(observed with { Leg = leg, Period = observed.Period.Intersect(leg.Period), Failures = [] });
    }

    private static IEnumerable<Attempt> AttemptsOf(ClientRoute route, Leg leg) =>
        route.Attempts.Where(p => p.Leg == leg).Select(p => p.Attempt).Concat(route.Traffic.Where(p => p.Leg == leg).Select(p => p.Sample));
}
