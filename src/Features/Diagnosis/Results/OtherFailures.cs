using Fabric.FlowRecords;

namespace Fabric.Diagnosis;

/// <summary>Says what else has failed for clients that don't try the destination. They may be dialling another name or address than the user thinks.</summary>
internal static class OtherFailures
{
    private static readonly TimeSpan s_maxAge = TimeSpan.FromMinutes(2);

    /// <returns>Null if nothing has.</returns>
    public static string? Describe(RoutePlan plan, DateTimeOffset end)
    {
        var diagnosed = plan.Routes.SelectMany(route => route.Attempts, (_, p) => p.Attempt).ToHashSet();
        var failures = plan.Attempts.Where(a => !a.IsSuccess && end - a.Time < s_maxAge && !diagnosed.Contains(a)).GroupBy(Describe)
            .OrderByDescending(Attempt.CountDistinct).Select(group => group.Key).ToList();
        return failures.Count == 0 ? null : $"Other attempts of this client fail: {DiagnosisText.List(failures)}. To see why, ask without the destination.";
    }

    private static string Describe(Attempt attempt) => attempt.Flow.Lookup is { } lookup ? $"the lookup of {lookup.Name} ({lookup.Error})"
        : $"{attempt.Flow.Service?.ToString() ?? $"{attempt.Flow.Target}"} {DiagnosisText.Port(attempt.Protocol, attempt.RequestedPort)} "
            + $"({(attempt.Outcome is { } outcome ? TrafficOutcomes.NameOf(outcome) : "denied")})";
}
