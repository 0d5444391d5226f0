using Fabric.Diagnosis.Causes;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>Reports what goes wrong in the surveyed pods without leaving a flow record, such as connections to localhost and dropped datagrams.</summary>
internal static class PodErrors
{
    private const int MaxNodes = 8, MaxNotes = 5;

    /// <summary>Fewer failures are a probe for an optional helper.</summary>
    private const int MinAttempts = 3;

    public static async Task<(List<Incident> Incidents, List<string> Notes)> ReadAsync(
        EvidenceSource source, IEnumerable<NodeName> nodes, HashSet<IpAddress> subjects)
    {
        var evidence = await source.QueryAsync(subjects.Count == 0 ? [] : nodes.Distinct().Take(MaxNodes), EvidenceRoutes.Node, _ => source.Range);
        var facts = new Facts(source, evidence);
        var pods = evidence.Values.SelectMany(node => node.Pods).Where(pod => pod.Period.IsOpen && subjects.Overlaps(pod.Addresses)).ToList();
        var toLocalhost = from pod in pods
                          from current in facts.CurrentErrorsOf(pod).Where(error => error.Kind == NetworkErrorKind.Localhost).DistinctBy(error => error.Port)
                          from error in facts.ErrorsOf(pod, Period.Always).Where(error => (error.Kind, error.Port) == (current.Kind, current.Port))
                          group error by (Workload: Workloads.FromPodName($"{pod}"), error.Port) into port
                          where port.Sum(error => error.Count) >= MinAttempts
                          select Localhost(port.Key.Workload, [.. port]);
        var uncarried = from pod in pods
                        from current in UncarriedPackets.DropsOf(facts, pod).Where(drop => !UncarriedPackets.IsDiscovery(drop)).DistinctBy(KindOf)
                        from drop in facts.ErrorsOf(pod, Period.Always).Where(drop => KindOf(drop) == KindOf(current))
                        group drop by (Workload: Workloads.FromPodName($"{pod}"), Kind: KindOf(drop)) into same
                        where same.Sum(drop => drop.Count) >= MinAttempts
                        select Uncarried(same.Key.Workload, [.. same]);
        return ([.. toLocalhost, .. uncarried.Take(MaxNotes)], [.. pods.SelectMany(pod => Describe([.. facts.CurrentErrorsOf(pod)], $"{pod}")).Take(MaxNotes)]);
    }

    private static (NetworkErrorKind, IpAddress?, ushort) KindOf(NetworkError drop) => (drop.Kind, drop.Sender ?? drop.Peer, drop.Port);

    private static Incident Uncarried(string workload, List<NetworkError> drops) =>
        new(Cause.Dropped, UncarriedPackets.ReasonOf(drops[^1]), drops.Min(drop => drop.First), null, drops.Sum(drop => drop.Count),
            [$"{workload} → {drops[^1].Peer}"], [], [$"The last of them was dropped at {DiagnosisText.Time(drops.Max(drop => drop.Last))}."],
            UncarriedPackets.RemedyFor(drops[^1]))
        {
            Explanation = new UncarriedPackets().Name,
        };

    private static Incident Localhost(string workload, List<NetworkError> errors)
    {
        var (last, count) = (errors[^1], errors.Sum(error => error.Count));
        var hasListener = last.Limit > 0;
        var reason =
            $"it dials {last.Peer} (localhost) on tcp/{last.Port}, where {(hasListener ? "its server listens on another address" : "nothing listens")}";
        return new Incident(Cause.InsidePod, reason, errors.Min(error => error.First), null, count, [$"{workload} → localhost (tcp/{last.Port})"], [],
            [$"{DiagnosisText.Count(count, "attempt")} failed inside the pod, the last at {DiagnosisText.Time(last.Last)}."], null)
        {
            Explanation = new Localhost().Name,
            LikelyCause = hasListener ? "localhost resolves to one IP family, and the server listens only in the other, or only on the pod's address."
                : "A sidecar is not running, or the server's name is not configured, so that the client uses its default.",
        };
    }

    private static IEnumerable<string> Describe(List<NetworkError> errors, string pod) => StackErrors.Describe(errors, pod)
        .Concat(errors.Exists(error => error.Kind == NetworkErrorKind.NoRouteV4) ? [$"{pod} dials IPv4 addresses to which it has no route."] : []);
}
