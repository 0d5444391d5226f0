using Fabric.FlowRecords;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The client dials the destination's port on localhost.</summary>
internal sealed class Localhost() : Hypothesis(Symptom.Idle)
{
    protected override Verdict? Test(Case c)
    {
        var all = c.Facts.ErrorsOf(c.Route.Client, Period.Always)
            .Where(error => error.Kind == NetworkErrorKind.Localhost && (error.Port == c.Route.Port || error.Port == c.Leg?.Port)).ToList();
        if (c.Route.Client.Pod is null || all is not [.., var last] || c.Source.EndTime - last.Last > Facts.CurrentTime + Attempt.Tolerance
            || !c.HasSwitchedAt(all[0].First))
            return null;
        return c.Explain(last.Port, $"it dials localhost:{last.Port} instead, where nothing listens").Since(all[0].First)
            .Infer($"{Count(all.Sum(error => error.Count), "such attempt")} failed inside the pod.",
                "The server's name is not configured, so the client uses its default, or a sidecar that should listen there is not running.") with
        {
            Cause = Cause.OtherAddress, Leg = null,
        };
    }
}
