using Fabric.Actors;
using Fabric.Agent.Base;

namespace Fabric.Agent.Endpoints;

/// <summary>Reports the work queues as metrics, and a node's lag as a condition.</summary>
public sealed class WorkQueueReport(WorkQueues queues) : IStatusSource, IMetricSource
{
    public const string ConditionType = "Lagging";

    public AgentStatus AddTo(AgentStatus status)
    {
        status = status with { Queues = queues.GetStatus() };
        if (NodeLag.Of(status.Queues, status.At) is not { } lag)
            return status;
        // The owner of a queue reports its failure, with the remedy.
        return status.WithConditions(lag.Failure is null ? $"this node lags: {lag}" : null)
            .WithObjectCondition(new NodeCondition(ConditionType, IsTrue: true, lag.Failure is null ? "Backlog" : "Failing", $"{lag}"));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        const string Label = "queue";
        metrics.Set("fabric_lag_seconds", "Age of the oldest change that this node has received and not yet put into effect.",
            status.Queues.Where(queue => queue.Applies is not null).Select(queue => queue.LongestWait.TotalSeconds).DefaultIfEmpty().Max());
        metrics.Set("fabric_work_queue_depth", "Items of a work queue that wait, are being processed, or back off after a failure.", Label,
            status.Queues.Select(queue => (queue.Name, (double)queue.Depth)));
        metrics.Set("fabric_work_queue_oldest_seconds", "Age of the oldest of those items.", Label,
            status.Queues.Select(queue => (queue.Name, queue.LongestWait.TotalSeconds)));
        var completed = metrics.Counter("fabric_work_queue_completed_total", "Items that a work queue has completed.", Label);
        var delay = metrics.Counter("fabric_work_queue_delay_seconds_total", "Sum of the times from adding an item to completing it.", Label);
        var failures = metrics.Counter("fabric_work_queue_failures_total", "Attempts of a work queue that failed and were retried.", Label);
        foreach (var queue in status.Queues)
        {
            completed.WithLabels(queue.Name).IncTo(queue.Completed);
            delay.WithLabels(queue.Name).IncTo(queue.TotalDelay.TotalSeconds);
            failures.WithLabels(queue.Name).IncTo(queue.Failures);
        }
        return Task.CompletedTask;
    }
}
