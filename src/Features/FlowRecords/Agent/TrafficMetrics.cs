using System.Text.Json;
using Fabric.Agent.Endpoints;
using Fabric.Messages;
using Fabric.Policy;
using Prometheus;

namespace Fabric.FlowRecords.Agent;

/// <summary>Metrics of the traffic by namespace and verdict, and of the traffic that is missing from the flow records. Lives on the event loop.</summary>
/// <param name="showsNamespaces">If false, all pods count as <c>(pod)</c>, because whoever reaches the node can read its metrics.</param>
internal sealed class TrafficMetrics(NodeMetrics metrics, bool showsNamespaces) : ITrafficListener, INetworkErrorListener, IMetricSource
{
    /// <summary>The limit for each metric. Further pairs of namespaces are counted as <see cref="Other"/>.</summary>
    public const int MaxSeries = 500;

    // Namespace names have no parentheses.
    private const string Other = "(other)";

    private readonly HashSet<(string, string, string, TrafficVerdict)> _series = [];

    private Counter Connections => metrics.Counter("fabric_traffic_connections_total", "New connections and denied attempts, from the flow records.",
        "direction", "source_namespace", "target_namespace", "verdict");

    private Counter Bytes => metrics.Counter("fabric_traffic_bytes_total", "Bytes of connections in both directions, from the flow records.",
        "direction", "source_namespace", "target_namespace", "verdict");

    private Counter Outcomes => metrics.Counter("fabric_traffic_outcomes_total", "Outcomes of the connection attempts that this node's policies allowed.",
        "direction", "source_namespace", "target_namespace", "outcome");

    private Counter Segments => metrics.Counter("fabric_traffic_tcp_segments_total", "TCP segments that this node's clients sent. A busy node has a sample.",
        "direction", "source_namespace", "target_namespace");

    private Counter Retransmissions => metrics.Counter("fabric_traffic_tcp_retransmissions_total", "The retransmissions among those segments.",
        "direction", "source_namespace", "target_namespace");

    private Counter RoundTrips => metrics.Counter("fabric_traffic_tcp_round_trips_total", "Samples of the round-trip time, from this node's clients.",
        "direction", "source_namespace", "target_namespace");

    private Counter RoundTripTime => metrics.Counter("fabric_traffic_tcp_round_trip_seconds_total", "The sum of those samples.",
        "direction", "source_namespace", "target_namespace");

    private Counter Errors => metrics.Counter("fabric_network_errors_total", "Errors in the network stacks of the node and its pods.", "owner", "kind");

    private Counter Lost => metrics.Counter("fabric_flow_records_lost_total", "Events, packets and connections missing from the flow records.", "kind");

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        foreach (var group in records.GroupBy(r => (DirectionOf(r), NamespaceOf(r.Flow.Source), NamespaceOf(r.Flow.Target), r.Flow.Verdict)))
        {
            var (direction, source, target, verdict) = group.Key;
            if (_series.Count < MaxSeries)
                _series.Add(group.Key);
            string[] labels = _series.Contains(group.Key)
                ? [direction, source, target, EnumNames.Of(verdict)]
                : [direction, Other, Other, EnumNames.Of(verdict)];
            Connections.WithLabels(labels).Inc(group.Sum(r => r.Counts.Connections));
            Bytes.WithLabels(labels).Inc(group.Sum(r => r.Counts.TotalBytes));
            if (group.Select(r => r.Tcp).Aggregate(TcpStatistics.Sum) is { } tcp)
                Add(tcp, labels[..3]);
            foreach (var outcome in group.SelectMany(r => r.Outcomes.Entries()).GroupBy(o => o.Outcome, o => o.Attempts.Count))
                Outcomes.WithLabels(labels[0], labels[1], labels[2], TrafficOutcomes.NameOf(outcome.Key)).Inc(outcome.Sum());
        }
        foreach (var loss in losses.Where(loss => loss.Kind is TrafficLossKind.Events or TrafficLossKind.Denied or TrafficLossKind.Flows))
            Lost.WithLabels(EnumNames.Of(loss.Kind)).Inc(loss.Count);
    }

    public void Add(IReadOnlyCollection<NetworkError> errors)
    {
        foreach (var error in errors)
            Errors.WithLabels(error.Address is null ? "node" : "pod", JsonNamingPolicy.CamelCase.ConvertName($"{error.Kind}")).Inc(error.Count);
    }

    public Task CollectAsync(NodeMetrics all, AgentStatus status, CancellationToken cancellationToken)
    {
        // Publish the counters at 0, because Prometheus' rate() would miss the first increase of a series that did not exist before.
        foreach (var kind in (TrafficLossKind[])[TrafficLossKind.Events, TrafficLossKind.Denied, TrafficLossKind.Flows])
            Lost.WithLabels(EnumNames.Of(kind)).Publish();
        _ = (Connections, Bytes, Outcomes, Segments, Retransmissions, RoundTrips, RoundTripTime, Errors);
        return Task.CompletedTask;
    }

    private void Add(TcpStatistics tcp, string[] labels)
    {
        Segments.WithLabels(labels).Inc(tcp.Segments);
        Retransmissions.WithLabels(labels).Inc(tcp.Retransmissions);
        RoundTrips.WithLabels(labels).Inc(tcp.Replies?.Count ?? 0);
        RoundTripTime.WithLabels(labels).Inc(tcp.RoundTripMicroseconds / 1e6);
    }

    /// <summary>The direction as seen from the recording node. Both nodes count a connection between them: one as egress, the other as ingress.</summary>
    private static string DirectionOf(TrafficRecord record) =>
        record.Flow.Source.Node != record.Node ? "ingress" : record.Flow.Target.Node != record.Node ? "egress" : "local";

    private string NamespaceOf(TrafficEnd end) => (showsNamespaces ? end.Namespace : null) ?? $"({EnumNames.Of(end.Kind)})";
}
