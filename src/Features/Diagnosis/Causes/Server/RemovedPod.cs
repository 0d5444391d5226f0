using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The client keeps a connection to a pod that is gone.</summary>
internal sealed class RemovedPod() : Hypothesis(Symptom.Refused | Symptom.Unanswered | Symptom.Broken)
{
    protected override Verdict? Test(Case c) => c.Leg?.Target is { Pod: not null } pod && c.Span.To > pod.Period.To
        ? c.Failure.Infer($"{pod} was removed from {pod.Node} at {Time(pod.Period.To)}.",
            "The client keeps a connection to a pod that is gone, and has no timeout or keepalive that would notice it.")
        : null;
}
