using Fabric.CommandLine;
using Fabric.Policy;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The refusals began with a new revision of a Deployment whose former pods accepted the same port.</summary>
internal sealed class ChangedPort() : Hypothesis(Symptom.Refused)
{
    /// <summary>A pod that refuses for less than this may only be starting.</summary>
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(30);

    protected override Verdict? Test(Case c)
    {
        if (c.Leg is not { Target: { Pod: not null } pod } leg || c.Failure.Period.To - c.Failure.Period.From <= s_startTime
            || FindPredecessor(c, leg) is not { } former)
            return null;
        var history = $"{pod} started at {Time(pod.Period.From)}, and no connection to it has succeeded. The earlier pod {former} accepted port {leg.Port}.";
        var inference = c.Failure.Listeners is { } listeners && Refusals.OpenPorts(listeners) is var open
            ? open.Count == 0 ? $"The server in the new pods of {c.Server} does not start, or is still starting."
                : c.Span.To - pod.Period.From > s_startTime ? $"A rollout of {c.Server} changed the port on which its server listens." : null
            : null;
        return c.Failure.Infer(history, inference
            ?? $"A rollout of {c.Server} changed the port on which its server listens, or the server is still starting.") with
        {
            Remedy = new Remedy("If the change was not intended, return to the former revision:", $"kubectl rollout undo deployment {KubectlArgs(c.Server)}"),
        };
    }

    /// <returns>Null unless all of the workload's pods that have worked are from an earlier revision.</returns>
    private static ConnectionEnd? FindPredecessor(Case c, Leg refusing)
    {
        var pod = refusing.Target;
        // Only a Deployment's pods have their revision in their names. Another workload's new pod may just have been recreated.
        if (!PodNames.BelongsTo(pod.Pod!.Split('/')[^1], EndpointKind.Deployment, c.Server.Split('/')[^1]))
            return null;
        var others = c.Route.Attempts.Where(p => p.Attempt.IsSuccess && p.Leg?.Port == refusing.Port).Select(p => p.Leg!.Target)
            .Where(other => other.Pod is { } name && Workloads.FromPodName(name) == c.Server).ToList();
        return others.TrueForAll(other => other.Period.From < pod.Period.From && OwnerOf(other) != OwnerOf(pod)) ? others.MaxBy(other => other.Period.To)
            : null;
    }

    private static string OwnerOf(ConnectionEnd pod) => pod.Pod![..Math.Max(0, pod.Pod!.LastIndexOf('-'))];
}
