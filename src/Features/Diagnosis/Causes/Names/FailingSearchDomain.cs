using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>A name of the pod's search list gets no proper answer, and comes before the one that resolves.</summary>
internal sealed class FailingSearchDomain() : Hypothesis(Symptom.LookupError | Symptom.Unanswered | Symptom.NoFailure)
{
    protected override Verdict? Test(Case c)
    {
        // One resolver that loses queries would hit other names than the rest do.
        if (c.IsWithoutFailure != (c.Plan.Role == PlanRole.Connection) || c.Probe?.Lookups is not [{ Obstacle: { } obstacle } first, ..] lookups
            || lookups.Any(lookup => lookup.Obstacle != obstacle || lookup.Addresses.IsEmpty))
            return null;
        var fact = $"{first.Name} resolves, but only after {Duration(first.Milliseconds)}.";
        var reason = $"the resolver fails on {obstacle}, which comes first in the pod's search list";
        return c.Is(Symptom.Working) ? new Doubt(reason) : c.Explain(obstacle, reason, fact) with
        {
            Cause = Cause.Lookup, Leg = null,
            Remedy = new Remedy("Repair or remove that search domain, lower ndots in the pod's dnsConfig, or end the name with a dot."),
        };
    }
}
