using Fabric.Policy;

namespace Fabric.Diagnosis.Causes;

/// <summary>The scheduler has found no node for the Service's pod.</summary>
internal sealed class UnscheduledPod() : Hypothesis(Symptom.NoTarget)
{
    public override async Task<Verdict?> TestAsync(Case c) => (await UnreadyEndpoints.SelectedAsync(c)).Find(pod => pod.Node is null) is not { } pod ? null
        : UnreadyEndpoints.Explain(c, Workloads.FromPodName(pod.State.Key), "its pod is not scheduled on any node",
            $"{pod.State.Key} is pending{(pod.Unschedulable is { } message ? $": {message}" : ".")}") with { Remedy = PodText.Events(pod.State.Key) };
}
