using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>Corrects the sources and targets in one node's records, using the other nodes' records.</summary>
internal static class TrafficEndpointCorrector
{
    /// <summary>Conntrack reports a connection's end up to this long after its last packet.</summary>
    private static readonly TimeSpan s_margin = TimeSpan.FromMinutes(2);

    public static IEnumerable<TrafficRecord> Correct(IReadOnlyCollection<TrafficRecord> records)
    {
        var services = records.Select(record => record.Flow.Service?.Address).ToHashSet();
        var pods = records.SelectMany(record => new[] { record.Flow.Source, record.Flow.Target }, (record, end) => (Record: record, End: end))
            .Where(entry => entry.End.Pod is not null && entry.End.Node == entry.Record.Node).GroupBy(entry => (entry.Record.Flow.Network, entry.End.Address))
            .Where(group => group.DistinctBy(entry => $"{entry.End}").Count() == 1)
            .ToDictionary(group => group.Key,
                group => (group.Last().End, First: group.Min(entry => entry.Record.First), Last: group.Max(entry => entry.Record.Last)));
        // If conntrack picks up an existing connection from a reply packet, it mistakes the Service for the client.
        return records.Where(record => record.Flow is not { Source.Kind: TrafficEndKind.External, Verdict: TrafficVerdict.Allowed, Service: null }
                || !services.Contains(record.Flow.Source.Address))
            .Select(record => record.Flow is var flow && (flow.Source.IsUnnamed || flow.Target.IsUnnamed)
                ? record with { Flow = flow with { Source = WithPodName(flow.Source, record), Target = WithPodName(flow.Target, record) } }
                : record);

        TrafficEnd WithPodName(TrafficEnd end, TrafficRecord record) =>
            end.IsUnnamed && end.Node != record.Node && pods.TryGetValue((record.Flow.Network, end.Address), out var pod)
            && pod.First - s_margin <= record.Last && record.First <= pod.Last + s_margin
            ? end with { Namespace = pod.End.Namespace, Pod = pod.End.Pod, Workload = pod.End.Workload, Labels = pod.End.Labels, Created = pod.End.Created }
            : end;
    }
}
