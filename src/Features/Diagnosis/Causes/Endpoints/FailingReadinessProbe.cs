namespace Fabric.Diagnosis.Causes;

/// <summary>The Service's pod runs, and has not passed its readiness probe.</summary>
internal sealed class FailingReadinessProbe() : Hypothesis(Symptom.NoTarget)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        var states = UnreadyEndpoints.Recorded(c).Select(owner => owner.State).Concat((await UnreadyEndpoints.SelectedAsync(c)).Select(pod => pod.State));
        if (states.FirstOrDefault(state => state is { IsTerminating: false, UnpassedProbe: not null }) is not { UnpassedProbe: { } probe } pod)
            return null;
        var request = probe.Path is not null ? $" (GET {probe.Path} on port {probe.Port})" : probe.Port is not null ? $" (port {probe.Port})" : "";
        return UnreadyEndpoints.Explain(c, probe, $"its pod does not pass its readiness probe{request}",
            $"The container {probe.Container} of {pod.Key} runs, and is not ready.") with { Remedy = PodText.Events(pod.Key) };
    }
}
