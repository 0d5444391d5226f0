using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;

namespace Fabric.FlowRecords.Agent;

/// <summary>Runs a queue for each destination of <c>--flow-export</c>, so that a slow one holds up no other.</summary>
internal sealed class FlowExports(ImmutableArray<ExportQueue> queues) : IAgentPart, ITrafficListener, IStatusSource, IMetricSource
{
    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [.. queues.Select(queue => Task.Run(() => queue.RunAsync(token), token))], cancellationToken);

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        foreach (var queue in queues)
            queue.Add(records);
    }

    public AgentStatus AddTo(AgentStatus status) =>
        status.WithConditions(queues.Select(queue => queue.Fault is { } fault ? $"flow records can't be exported to {queue.Name}: {fault}" : null));

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        var records = metrics.Counter("fabric_flow_export_records_total",
            "Flow records that were sent, dropped from a full queue, or refused by the destination.", "destination", "result");
        foreach (var group in queues.GroupBy(queue => queue.Name))
        {
            records.WithLabels(group.Key, "sent").IncTo(group.Sum(queue => queue.Sent));
            records.WithLabels(group.Key, "dropped").IncTo(group.Sum(queue => queue.Dropped));
            records.WithLabels(group.Key, "refused").IncTo(group.Sum(queue => queue.Refused));
        }
        return Task.CompletedTask;
    }
}
