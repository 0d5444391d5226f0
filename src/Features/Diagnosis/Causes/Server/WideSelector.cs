using Fabric.Policy;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The refusing endpoint has never worked, and belongs to another workload than those that do.</summary>
internal sealed class WideSelector() : Hypothesis(Symptom.Refused)
{
    protected override Verdict? Test(Case c)
    {
        var working = c.Route.Attempts.Where(p => p.Attempt.IsSuccess).Select(p => p.Leg?.Target.Pod).OfType<string>().Select(Workloads.FromPodName)
            .ToHashSet();
        if (c is not { Failure.Listeners: not null, Leg.Target.Pod: not null } || working.Count == 0 || working.Contains(c.Server)
            || c.Route.Service?.Versions[^1].Service is not { Selector: { } selector } service)
            return null;
        return c.Explain(c.Failure.Subject, c.Failure.Reason).Infer($"The endpoints that work belong to another workload, {List(working)}.",
            $"The selector {selector} of Service {service.Key} also matches pods that don't serve it.") with
        {
            Remedy = new Remedy("Add a label to the selector that only the servers have:", $"kubectl edit service {KubectlArgs(service.Key)}"),
        };
    }
}
