using Fabric.Policy;

namespace Fabric.Diagnosis.Causes;

/// <summary>A container of the server's pod has ended.</summary>
internal sealed class ExitedContainer() : Hypothesis(Symptom.Refused | Symptom.Unanswered | Symptom.Broken)
{
    protected override Verdict? Test(Case c)
    {
        var (states, (first, last)) = (c.ServerStates, c.Span);
        var ended = states.FindLast(state => state.LastExit is { } exit && first - exit.At < Facts.NoticeTime && exit.At - last < Attempt.Tolerance)
            ?? (states.FindLast(state => state.At <= last) is { Problem: not null, LastExit: not null } waiting ? waiting : null);
        if (ended is not { LastExit: { } end })
            return null;
        var fact = $"{ended.Key}: {PodText.Describe(ended)}.";
        // A container that ended long after the failure began did not cause it. Its liveness probe may have failed for the same reason.
        if (ended.Problem is null && !states.Exists(state => (state.LastExit?.At - first)?.Duration() < Facts.NoticeTime))
            return new Observation(fact);
        var (workload, hasBroken) = (Workloads.FromPodName(ended.Key), c.Is(Symptom.Broken));
        var reason = $"the container {end.Container} of {workload} "
            + (end.Reason == ContainerExit.OutOfMemory ? "was killed for lack of memory (OOMKilled)" : $"exited with code {end.Code}")
            + $", and connections {(hasBroken ? "broke" : "fail until it listens again")}";
        return PodText.WithExit(c.Explain((workload, end.Container, end.Code, hasBroken), reason), ended, fact);
    }
}
