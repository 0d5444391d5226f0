namespace Fabric.Diagnosis.Causes;

/// <summary>The Service's pod has a container that does not start.</summary>
internal sealed class UnstartedPod() : Hypothesis(Symptom.NoTarget)
{
    public override async Task<Verdict?> TestAsync(Case c) =>
        (await UnreadyEndpoints.SelectedAsync(c)).Find(pod => pod.State.Problem is not null)?.State is not { } pod ? null
        : UnreadyEndpoints.Explain(c, pod.Problem!, $"its pod does not run ({pod.Problem})", $"{pod.Key}: {PodText.Describe(pod)}.")
            with { Remedy = PodText.Events(pod.Key) };
}
