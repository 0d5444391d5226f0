using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>Connections fail when they are used again after a pause, while new ones work.</summary>
internal sealed class IdleTimeout() : Hypothesis(Symptom.Reset | Symptom.Stalled)
{
    /// <summary>A connection with rare requests is idle before any fault, so a single one proves nothing.</summary>
    private const int MinFailures = 2;

    protected override Verdict? Test(Case c)
    {
        var failures = new SocketFailures(c.Route, c.Leg, c.Failure.Failures);
        if (failures.Statistics is not { IdleFailures: var count } statistics || !failures.IsMost(count))
            return null;
        var idle = Duration(statistics.IdleMilliseconds / count);
        var (fact, isOutside) = ($"They had been idle for {idle} on average.", c.Leg is { Target.Node: null });
        var worksBetween = c.Route.RepliesFrom(c.Leg).Any(time => time > c.Span.From) || c.Is(Symptom.Reset);
        if (count < MinFailures || !worksBetween || !failures.HaveHandshakesPassed(c.Failure.Period) || c.Is(Symptom.Stalled) && !isOutside)
            return new Observation(fact);
        var finding = c.Explain((c.Server, c.Symptom), $"connections to {c.Server} {(c.Is(Symptom.Reset) ? "are reset" : "stall")} after they were idle") with
        {
            Remedy = new Remedy("Let the client close idle connections sooner, or raise that timeout. Against a device on the way, TCP keepalives help too."),
        };
        return finding.Infer(fact, c.Is(Symptom.Stalled) ? $"A device on the way forgets connections that are idle for at most {idle}, and drops their packets."
            : isOutside ? $"The server, or a device on the way, has an idle timeout of at most {idle}, and the client waits longer."
            : $"The server closes idle connections after at most {idle} (its keep-alive timeout), and the client reuses them later.");
    }
}
