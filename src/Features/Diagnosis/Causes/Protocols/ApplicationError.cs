using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The server's first answer to the client is an error of its protocol.</summary>
internal sealed class ApplicationError() : Hypothesis(Symptom.Broken | Symptom.NoFailure)
{
    protected override Verdict? Test(Case c)
    {
        var errors = c.Observed.Select(seen => seen.Reply).Where(IsError).ToList();
        if (errors is not [.., var error])
            return c.Probe is null && c.Is(Symptom.Reset | Symptom.Closed) ? new NotChecked("the first bytes of its connections") : null;
        var (reason, isAlways) = ($"{c.Server} answers with {error}", errors.Count == c.Observed.Length);
        // Healthy clients get these too: a challenge before they log in, or the answer that something does not exist.
        if (error is { Class: PayloadClass.Http, Code: "401" or "404" or "409" })
            return c.IsWithoutFailure ? new Doubt(reason) : new Observation(Sentence(reason));
        return Handshakes.Explain(c, Cause.Application, error, reason,
            $"{errors.Count} of the client's {Count(c.Observed.Length, "connection")} during the probe got an error. The network delivers them.") with
        {
            IsIntermittent = !isAlways,
            Remedy = c.Leg?.Target.Pod is { } pod ? new Remedy("See the server's log:", $"kubectl logs {KubectlArgs(pod)}") : null,
        };
    }

    private static bool IsError(Payload reply) => reply is { Class: PayloadClass.Http, Code: ['4' or '5', _, _] }
        or { Class: PayloadClass.PostgresError or PayloadClass.MySqlError or PayloadClass.RedisError };
}
