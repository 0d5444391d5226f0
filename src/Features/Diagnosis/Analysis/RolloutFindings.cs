using Fabric.CommandLine;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Recognizes refusals that began with a new revision of a Deployment whose former pods accepted the same port.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal static class RolloutFindings
{
    /// <summary>A pod that refuses for less than this may only be starting.</summary>
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(30);

    public static void Refine(ClientRoute route)
    {
        var working = route.Attempts.Where(p => p.Attempt.IsSuccess).Select(p => p.Leg).OfType<Leg>().Distinct().ToList();
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Findings[i] is { Cause: Cause.Refused or Cause.NoListener, IsUnexplained: true, LikelyCause: null, Leg.Target.Pod: not null } refused
                && refused.Period.To - refused.Period.From > s_startTime && FindPredecessor(refused.Leg, working) is { } predecessor)
                route.Findings[i] = Describe(refused, predecessor);
        }
    }

    /// <returns>Null unless all of the workload's pods that have worked are from an earlier revision.</returns>
    private static ConnectionEnd? FindPredecessor(Leg refusing, List<Leg> working)
    {
        var (pod, workload) = (refusing.Target, Workloads.FromPodName(refusing.Target.Pod!));
        // Only a Deployment's pods have their revision in their names. Another workload's new pod may just have been recreated.
        if (!PodNames.BelongsTo(pod.Pod!.Split('/')[^1], EndpointKind.Deployment, workload.Split('/')[^1]))
            return null;
        var others = working.Where(leg => leg.Port == refusing.Port).Select(leg => leg.Target)
            .Where(other => other.Pod is { } name && Workloads.FromPodName(name) == workload).ToList();
        return others.TrueForAll(IsEarlier) ? others.MaxBy(other => other.Period.To) : null;

        bool IsEarlier(ConnectionEnd other) => other.Period.From < pod.Period.From && OwnerOf(other) != OwnerOf(pod);
    }

    private static string OwnerOf(ConnectionEnd pod) => pod.Pod![..Math.Max(0, pod.Pod!.LastIndexOf('-'))];

    private static Finding Describe(Finding refused, ConnectionEnd predecessor)
    {
        var (pod, port) = (refused.Leg!.Target, refused.Leg.Port);
        var workload = Workloads.FromPodName(pod.Pod!);
        var history = $"{pod} started at {DiagnosisText.Time(pod.Period.From)}, and no connection to it has succeeded. "
            + $"The earlier pod {predecessor} accepted port {port}.";
        var listensElsewhere = refused.OpenPorts is [_, ..] && refused.Failures[^1].Time - pod.Period.From > s_startTime;
        return refused with
        {
            Evidence = refused.Evidence.Add(history),
            IsUnexplained = !listensElsewhere,
            LikelyCause = listensElsewhere ? $"A rollout of {workload} changed the port on which its server listens."
                : refused.OpenPorts is [] ? $"The server in the new pods of {workload} does not start, or is still starting."
                : $"A rollout of {workload} changed the port on which its server listens, or the server is still starting.",
            Remedy = new Remedy("If the change was not intended, return to the former revision:",
                $"kubectl rollout undo deployment {DiagnosisText.KubectlArgs(workload)}"),
        };
    }
}
