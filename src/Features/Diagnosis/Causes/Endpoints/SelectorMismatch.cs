namespace Fabric.Diagnosis.Causes;

/// <summary>The Service's selector matches no pod, and nearly matches some.</summary>
internal sealed class SelectorMismatch() : Hypothesis(Symptom.NoTarget)
{
    public override async Task<Verdict?> TestAsync(Case c) =>
        await UnreadyEndpoints.CurrentAsync(c) is { Pods: [{ IsSelected: false }, ..] pods, Workloads: [] }
        ? UnreadyEndpoints.Explain(c, Name, "its selector matches no pod", pods.Select(pod => $"{pod.State.Key} has the labels {pod.Labels}."))
        : null;
}
