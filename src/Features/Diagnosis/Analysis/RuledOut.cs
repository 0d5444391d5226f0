using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Says, for a failure without an explanation, which causes the evidence excludes, and how the path performed.</summary>
/// <remarks>A route is one client's connections to the destination. It has a leg for each target pod or endpoint.</remarks>
internal sealed class RuledOut(IReadOnlyDictionary<NodeName, NodeEvidence> evidence, PodFindings pods)
{
    /// <summary>Fewer retransmissions are normal, such as the probes for a lost last segment.</summary>
    private const double LossShare = 0.02;

    private const int MinRetransmissions = 5;

    private static readonly TimeSpan s_slowRoundTrip = TimeSpan.FromMilliseconds(150);

    /// <summary>A sentence about retransmissions and a long round-trip time; null if neither is remarkable.</summary>
    public static string? DescribePath(IEnumerable<Attempt> samples)
    {
        var tcp = samples.Select(sample => sample.Tcp!.Statistics).Aggregate((TcpStatistics?)null, TcpStatistics.Sum);
        string?[] facts =
        [
            tcp?.Retransmissions >= MinRetransmissions && tcp.Retransmissions > LossShare * tcp.Segments
                ? $"{100 * tcp.Retransmissions / Math.Max(1, tcp.Segments)} % of the client's {tcp.Segments:N0} segments were lost and sent again"
                : null,
            tcp?.MeanRoundTrip is { } time && time > s_slowRoundTrip ? $"the round-trip time is {DiagnosisText.Duration((long)time.TotalMilliseconds)}" : null,
        ];
        return facts.OfType<string>().ToList() is [_, ..] remarkable ? DiagnosisText.Sentence(string.Join(", and ", remarkable)) : null;
    }

    public void AddTo(ClientRoute route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Findings[i] is not { Leg: { } leg, Failures: [var first, ..] } finding || !finding.IsUnexplained && finding.Cause != Cause.BrokenPath)
                continue;
            var traffic = route.Traffic.Where(p => p.Leg == leg && p.Sample.Time >= first.Time && p.Sample.Tcp!.First <= finding.Failures[^1].Time);
            string?[] sentences =
            [
                DescribeAddresses(finding.Failures[^1].Flow), finding.IsIntermittent ? DescribePath(traffic.Select(p => p.Sample)) : null,
                finding.IsUnexplained && Excluded(route, finding, leg).ToList() is [_, ..] causes ? $"Ruled out: {string.Join("; ", causes)}." : null,
            ];
            route.Findings[i] = finding with { Evidence = finding.Evidence.AddRange(sentences.OfType<string>()) };
        }
    }

    private static string? DescribeAddresses(TrafficFlow flow) => flow.Service is { Address: { } dialled } service && flow.HasEndpoint
        ? $"The client dialled {dialled}, port {service.Port}, and was sent to {flow.Target.Address}, port {flow.Port}"
            + (flow.TranslatedSource is { } translated ? $", as {translated}." : ".")
        : null;

    private IEnumerable<string> Excluded(ClientRoute route, Finding finding, Leg leg)
    {
        if (leg.IsFullyTraced && !route.Findings.Exists(other => other.Cause is Cause.Policy or Cause.Dropped && other.Period.Overlaps(finding.Period)))
            yield return "network policies";
        var nodes = leg.Nodes.Distinct().ToList();
        var hasFaults = nodes.Exists(node => evidence.GetValueOrDefault(node)?.Faults.Any(fault => fault.Period.Overlaps(finding.Period)) != false);
        if (!hasFaults && nodes.Count > 0)
            yield return nodes.Count == 1 ? $"a fault of Open vSwitch or conntrack on {nodes[0]}" : $"a broken path between {string.Join(" and ", nodes)}";
        var states = pods.StatesOf(leg.Target, leg.Port);
        var during = states.Where(state => finding.Period.Contains(state.At, Attempt.Tolerance))
            .Append(states.FindLast(state => state.At < finding.Period.From));
        if (states is [var oldest, ..] && during.All(state => state is null || !state.IsTerminating && state.Restarts == oldest.Restarts))
            yield return $"a restart or termination of {oldest.Key}";
    }
}
