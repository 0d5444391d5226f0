using Fabric.Messages;

namespace Fabric.Diagnosis.Causes;

/// <summary>Says what is known about the pods of a Service that has no ready endpoint.</summary>
internal sealed class EndpointStates() : Hypothesis(Symptom.NoTarget)
{
    public static string Describe((IpAddress Address, ConnectionEnd Pod, PodRecord? State) owner) =>
        $"{owner.Address} belongs to {owner.Pod}{(owner.State is { } state ? $": {PodText.Describe(state)}" : "")}.";

    public override async Task<Verdict?> TestAsync(Case c)
    {
        var current = (await UnreadyEndpoints.CurrentAsync(c))?.Pods ?? [];
        return new Observation(
        [
            .. UnreadyEndpoints.Recorded(c).Select(Describe),
            .. current.Where(pod => pod is { IsSelected: true, Node: not null, State: { IsUnready: false, IsTerminating: false } }).Take(1)
                .Select(pod => $"{pod.State.Key} matches the selector, and its status does not say that it is unready."),
        ]);
    }
}
