using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>For this client, the name resolves to another address than the destination's, or as another name.</summary>
internal sealed class OtherAnswer() : Hypothesis(Symptom.Idle | Symptom.Lost | Symptom.Refused | Symptom.Broken)
{
    protected override Verdict? Test(Case c)
    {
        if (c.Plan is not { Role: PlanRole.Connection, Connection.Target: { Domain: { } name } target })
            return null;
        if (c.Probe is null)
            return c.IsWithoutFailure ? new NotChecked("DNS as the pod resolves it") : null;
        if (c.Probe.Lookups.FirstOrDefault(lookup => !lookup.Addresses.IsEmpty) is not { } answer)
            return null;
        var addresses = List(answer.Addresses.Select(address => $"{address}"));
        var fact = $"The resolver {answer.Resolver} answers {addresses} for {answer.Name}.";
        if (target.Service is null && target.Instances.All(end => end.Pod is null))
        {
            // A search domain with a wildcard record captures every name.
            return answer.Name == name || c.IsWithoutFailure || !name.Contains('.', StringComparison.Ordinal) ? null
                : c.Explain(answer.Name, $"its search list turns {name} into {answer.Name}, and {c.Failure.Reason}", fact) with
                {
                    Remedy = new Remedy("If that name is not meant, remove the search domain, lower ndots in the pod's dnsConfig, or end the name with a dot."),
                };
        }
        return !c.IsWithoutFailure || answer.Addresses.Any(c.Plan.HasAddress) ? null
            : c.Explain(answer.Name, $"for this client, {name} resolves to {addresses}, which is not an address of {c.Route.NameOf(null)}", fact) with
            {
                Cause = Cause.OtherAddress, Leg = null, Remedy = new Remedy("Check the pod's dnsConfig, and the rewrites and records of its resolver."),
            };
    }
}
