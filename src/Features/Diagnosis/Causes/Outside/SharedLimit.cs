using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Another workload opens so many connections to the same address that a limit on the way is reached.</summary>
internal sealed class SharedLimit() : Hypothesis(Symptom.Unanswered)
{
    private const int BusyFactor = 3, MinAttempts = 30;

    public override async Task<Verdict?> TestAsync(Case c)
    {
        // A busy client whose attempts all fail has only met the same outage.
        var busiest = (await OtherClients.ToTargetAsync(c)).Where(a => c.Span.From - a.Time < Attempt.Tolerance).GroupBy(a => a.Flow.Source.WorkloadName)
            .Where(client => client.Key != c.LastAttempt!.Flow.Source.WorkloadName && client.Any(a => a.IsSuccess))
            .Select(client => (Name: client.Key, Count: Attempt.CountDistinct(client))).DefaultIfEmpty().MaxBy(client => client.Count);
        return c.HasWorked && busiest.Count > Math.Max(MinAttempts, BusyFactor * Attempt.CountDistinct(c.Failure.Failures))
            ? c.Failure.Infer($"{busiest.Name} made {Count(busiest.Count, "attempt")} to the same address in that time.",
                "A limit that the clients share is reached: the ports of a NAT gateway (SNAT exhaustion), or the server's limit for one source address.")
            : null;
    }
}
