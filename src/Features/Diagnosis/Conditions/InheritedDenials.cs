using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>
/// Finds the cause of a denial that a pod has had since its start. No event changed that pod's verdict, and its predecessors may be unknown, because their
/// node was deleted.
/// </summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class InheritedDenials
{
    public static async Task RefineAsync(EvidenceSource source, RoutePlan plan)
    {
        var successes = plan.Routes.SelectMany(route => route.Attempts, (_, p) => p.Attempt).Where(attempt => attempt.IsSuccess).ToList();
        foreach (var route in plan.Routes)
        {
            for (var i = 0; i < route.Findings.Count; i++)
            {
                if (route.Findings[i] is not { Cause: Cause.Policy } denial || !PolicyFindings.BeginsWithPod(route, denial.Leg, denial.Period))
                    continue;
                // A change that connections have outlived is not the cause. The new pod differs from the old ones, as in its labels.
                var lastSuccess = successes.Where(success => success.Time < denial.Period.From).Max(success => (DateTimeOffset?)success.Time);
                var changes = denial.Changes.RemoveAll(change => lastSuccess - change.At > Attempt.Tolerance);
                denial = denial with { Changes = changes };
                if (!changes.IsEmpty && await FindPredecessorDenialAsync(source, plan, route, denial) is { } from)
                    denial = denial with { Period = denial.Period with { From = from } };
                route.Findings[i] = denial;
            }
        }
    }

    /// <returns>When the target's node began to deny a pod of the client's workload that has no route; null if it recorded no such denial.</returns>
    private static async Task<DateTimeOffset?> FindPredecessorDenialAsync(EvidenceSource source, RoutePlan plan, ClientRoute route, Finding denial)
    {
        if (denial.Leg is not { Target.Node: { } node } leg || route.Client.Pod is not { } client || plan.Connection.Source.Name == client)
            return null;
        var (changed, known) = (denial.Changes[0].At, plan.Routes.Select(other => other.Source).ToHashSet());
        var denials = (await ReadAsync(source.Range with { OnlyFailed = true })).FindAll(attempt => attempt.Outcome is null);
        if (denials.Count == 0)
            return null;
        // A new pod is often denied until the target's node knows its labels. Such a predecessor went on to succeed.
        var attempts = await ReadAsync(RoutePlanner.QueryFor(source.Range, denials.Select(attempt => attempt.Flow.Source.Address)));
        if (attempts.Exists(attempt => attempt.IsSuccess && attempt.Time - changed > Attempt.Tolerance))
            return null;
        return denials[0].Time - changed < Attempt.MaxGap ? changed : denials[0].Time;

        async Task<List<Attempt>> ReadAsync(EvidenceQuery query) =>
        [
            .. Attempt.Extract(await source.QueryAsync([node], EvidenceRoutes.Attempts, _ => query), source.Range)
                .Where(a => a.Time >= changed && a.Time < denial.Period.From && !known.Contains(a.Flow.Source.Address)
                    && (a.Flow.Target.Address, a.Protocol, a.Flow.Port) == (leg.Address, route.Protocol, leg.Port)
                    && Workloads.FromPodName($"{a.Flow.Source}") == Workloads.FromPodName(client)),
        ];
    }
}
