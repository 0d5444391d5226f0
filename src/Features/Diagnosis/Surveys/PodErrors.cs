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
        var errors = new NetworkErrorFindings(source, evidence);
        var pods = evidence.Values.SelectMany(node => node.Pods).Where(pod => pod.Period.IsOpen && subjects.Overlaps(pod.Addresses)).ToList();
        var toLocalhost = from pod in pods
                          from current in errors.CurrentErrorsOf(pod).Where(error => error.Kind == NetworkErrorKind.Localhost).DistinctBy(error => error.Port)
                          from error in errors.ErrorsOf(pod, Period.Always).Where(error => (error.Kind, error.Port) == (current.Kind, current.Port))
                          group error by (Workload: Workloads.FromPodName($"{pod}"), error.Port) into port
                          where port.Sum(error => error.Count) >= MinAttempts
                          select Localhost(port.Key.Workload, [.. port]);
        return ([.. toLocalhost], [.. pods.SelectMany(pod => Describe([.. errors.CurrentErrorsOf(pod)], $"{pod}")).Take(MaxNotes)]);
    }

    private static Incident Localhost(string workload, List<NetworkError> errors)
    {
        var (last, count) = (errors[^1], errors.Sum(error => error.Count));
        var hasListener = last.Limit > 0;
        var reason =
            $"it dials {last.Peer} (localhost) on tcp/{last.Port}, where {(hasListener ? "its server listens on another address" : "nothing listens")}";
        return new Incident(Cause.InsidePod, reason, errors.Min(error => error.First), null, count, [$"{workload} → localhost (tcp/{last.Port})"], [],
            [$"{DiagnosisText.Count(count, "attempt")} failed inside the pod, the last at {DiagnosisText.Time(last.Last)}."], null)
        {
            LikelyCause = hasListener ? "localhost resolves to one IP family, and the server listens only in the other, or only on the pod's address."
                : "A sidecar is not running, or the server's name is not configured, so that the client uses its default.",
        };
    }

    private static IEnumerable<string> Describe(List<NetworkError> errors, string pod) => NetworkErrorFindings.Describe(errors, pod)
        .Concat(errors.Exists(error => error.Kind == NetworkErrorKind.NoRouteV4) ? [$"{pod} dials IPv4 addresses to which it has no route."] : []);
}
