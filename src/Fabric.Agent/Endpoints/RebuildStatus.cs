using Fabric.Agent.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>Reports, as a condition and as metrics, that the cluster store lost events and is rebuilt from the nodes' replicas.</summary>
public sealed class RebuildStatus(ClusterLink link) : IStatusSource, IMetricSource
{
    private const string ConditionType = "ClusterStoreRebuilt";

    private static readonly TimeSpan ReportedFor = TimeSpan.FromHours(1);

    public AgentStatus AddTo(AgentStatus status)
    {
        if (link.Replicas?.DataLoss is { } loss)
            return status.WithObjectCondition(new NodeCondition(ConditionType, IsTrue: false, "Rebuilding", loss));
        var recent = Recent(status.At);
        if (recent.Count == 0)
            return status;
        var conflicts = recent.SelectMany(r => r.Value.Conflicts).ToList();
        var causes = recent.GroupBy(r => r.Value.Cause, r => r.Key).Select(streams =>
            $"{streams.First()}{(streams.Count() > 1 ? $" and {streams.Count() - 1} more" : "")}, because {StreamRebuilt.Explain(streams.Key)}");
        var summary = $"the cluster store was rebuilt from the nodes at {recent.Max(r => r.Value.At):u}: {string.Join("; ", causes)}";
        var message = string.Join(". ", conflicts.Prepend(summary));
        return status.WithConditions(message)
            .WithObjectCondition(new NodeCondition(ConditionType, conflicts.Count == 0, conflicts.Count == 0 ? "Rebuilt" : "Conflict", message));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        var recent = Recent(status.At);
        metrics.Set("fabric_cluster_store_rebuilding", "1 while the cluster store lacks events that this node has seen.",
            status.ObjectConditions.Any(c => c is { Type: ConditionType, Reason: "Rebuilding" }));
        metrics.Set("fabric_cluster_streams_rebuilt", "Cluster streams that were rebuilt from the nodes in the last hour.", recent.Count);
        metrics.Set("fabric_cluster_rebuild_conflicts", "Ranges that had two owners in those rebuilds.", recent.Sum(r => r.Value.Conflicts.Length));
        return Task.CompletedTask;
    }

    private List<KeyValuePair<PersistenceId, StreamRebuilt>> Recent(DateTimeOffset now) =>
        [.. link.Replicas?.Rebuilds.Where(r => now - r.Value.At < ReportedFor) ?? []];
}
