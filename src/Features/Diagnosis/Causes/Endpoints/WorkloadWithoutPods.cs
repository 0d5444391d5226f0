using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The Service's workload is scaled to zero, or its pods can't be created.</summary>
internal sealed class WorkloadWithoutPods() : Hypothesis(Symptom.NoTarget)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        if ((await UnreadyEndpoints.CurrentAsync(c))?.Workloads.FirstOrDefault(w => w.Replicas == 0 || w.Failure is not null) is not { } workload)
            return null;
        var key = $"{UnreadyEndpoints.ServiceOf(c)!.Namespace}/{workload.Name}";
        var finding = workload.Failure is { } failure ? UnreadyEndpoints.Explain(c, key, $"the pods of {workload.Kind} {key} can't be created", failure)
            : UnreadyEndpoints.Explain(c, key, $"{workload.Kind} {key} is scaled to zero");
        return finding with { Remedy = new Remedy("See the workload:", $"kubectl describe {workload.Kind.ToLowerInvariant()} {KubectlArgs(key)}") };
    }
}
