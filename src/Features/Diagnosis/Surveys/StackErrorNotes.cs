using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Reports what goes wrong in the surveyed pods without leaving a failed attempt, such as dropped datagrams.</summary>
internal static class StackErrorNotes
{
    private const int MaxNodes = 8, MaxNotes = 5;

    public static async Task<IEnumerable<string>> ReadAsync(EvidenceSource source, IEnumerable<NodeName> nodes, HashSet<IpAddress> subjects)
    {
        var evidence = await source.QueryAsync(subjects.Count == 0 ? [] : nodes.Distinct().Take(MaxNodes), EvidenceRoutes.Node, _ => source.Range);
        var errors = new NetworkErrorFindings(source, evidence);
        return evidence.Values.SelectMany(node => node.Pods).Where(pod => pod.Period.IsOpen && subjects.Overlaps(pod.Addresses))
            .SelectMany(pod => Describe([.. errors.CurrentErrorsOf(pod)], $"{pod}")).Take(MaxNotes);
    }

    private static IEnumerable<string> Describe(List<NetworkError> errors, string pod)
    {
        var ports = errors.Where(error => error.Kind == NetworkErrorKind.Localhost).Select(error => $"{error.Port}").ToList();
        string?[] own =
        [
            ports.Count > 0 ? $"{pod} dials localhost on port {DiagnosisText.List(ports)}, where nothing listens." : null,
            errors.Exists(error => error.Kind == NetworkErrorKind.NoRouteV4) ? $"{pod} dials IPv4 addresses to which it has no route." : null,
        ];
        return NetworkErrorFindings.Describe(errors, pod).Concat(own.OfType<string>());
    }
}
