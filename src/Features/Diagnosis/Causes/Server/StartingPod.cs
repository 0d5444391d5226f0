using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The pod got connections before its server had started.</summary>
internal sealed class StartingPod() : Hypothesis(Symptom.Refused | Symptom.Unanswered | Symptom.Broken)
{
    protected override Verdict? Test(Case c)
    {
        if (c.ServerStates.FindLast(state => state.At <= c.Span.From + (c.Span.To - c.Span.From) / 2) is { IsUnready: true } unready)
            return new Observation($"At that time, {unready.Key} was {PodText.Describe(unready)}.");
        var hasStarted = c.Route.Attempts.Exists(p => p.Leg == c.Leg && p.Attempt.IsSuccess && p.Attempt.Time > c.Span.To);
        return c.Leg?.Target is { Pod: not null } pod && c.Is(Symptom.Refused) && hasStarted && !c.HasWorked
            && c.Span.From - pod.Period.From < 2 * Facts.NoticeTime
            ? c.Failure.Infer($"{pod} started at {Time(pod.Period.From)}, and accepted connections later.",
                "The pod got connections before its server had started. A readiness probe prevents that.")
            : null;
    }
}
