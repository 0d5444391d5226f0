namespace Fabric.Diagnosis.Causes;

/// <summary>Rules out the policies if the replayed rules let the packets pass.</summary>
internal sealed class PolicyDenial() : Hypothesis(Symptom.Refused | Symptom.Unanswered | Symptom.Rejected | Symptom.Broken)
{
    protected override Verdict? Test(Case c) => c.Leg is { IsFullyTraced: true }
        && !c.Route.Findings.Exists(other => other.Cause is Cause.Policy or Cause.Dropped && other.Period.Overlaps(c.Failure.Period))
        ? new RuledOut("network policies") : null;
}
