using System.Collections.Immutable;
using Fabric.History;

namespace Fabric.Ui.Reach;

/// <summary>A period during which a packet's reachability did not change.</summary>
/// <param name="Verdict">The verdict's description.</param>
/// <param name="StartedBy">The event that started the period; null if it started before the searched range.</param>
public sealed record VerdictPeriod(DateTimeOffset From, DateTimeOffset To, bool IsReachable, string Verdict, WhyFlip? StartedBy)
{
    /// <summary>
    /// Splits a result's time range into contiguous periods. Faults that are known only from their repair are skipped, because their start is unknown.
    /// </summary>
    /// <param name="end">The end time for a result that has none of its own.</param>
    public static ImmutableArray<VerdictPeriod> Of(WhyResult result, DateTimeOffset end)
    {
        var periods = ImmutableArray.CreateBuilder<VerdictPeriod>();
        var current = new VerdictPeriod(result.Since, result.Since, result.WasAnswered, result.Before, null);
        foreach (var change in result.Flips.Where(f => !f.WasTransient))
        {
            periods.Add(current with { To = change.Time });
            current = new VerdictPeriod(change.Time, change.Time, change.IsRecovery, change.Verdict, change);
        }
        // Use the final verdict's text, because the path may have changed during the last period.
        var last = result.Until ?? end;
        periods.Add(current with { To = last > current.From ? last : current.From, Verdict = result.Now });
        return periods.ToImmutable();
    }

    /// <summary>The period that contains a moment.</summary>
    public static VerdictPeriod Containing(ImmutableArray<VerdictPeriod> periods, DateTimeOffset moment) =>
        periods.LastOrDefault(s => s.From <= moment) ?? periods[0];
}
