using Fabric.Actors;
using Fabric.Agent.Base;

namespace Fabric.Agent.Endpoints;

/// <summary>Reports the work queues as metrics, and a node's lag and lasting failures as conditions.</summary>
public sealed class WorkQueueReport(WorkQueues queues) : IStatusSource, IMetricSource
{
    public const string ConditionType = "Lagging";

    /// <summary>Longer than a restart of the API server takes.</summary>
    private static readonly TimeSpan s_lastingFailure = TimeSpan.FromMinutes(1);

    public AgentStatus AddTo(AgentStatus status)
    {
        status = status with { Queues = queues.GetStatus() };
        foreach (var failing in status.Queues.Where(queue => queue is { Problem: not null, Failure: not null } && queue.LongestWait >= s_lastingFailure))
            status = status.WithConditions($"{failing.Problem}: {failing.Failure}");
        if (NodeLag.Of(status.Queues, status.At) is not { } lag)
            return status;
        // The owner of a queue reports its failure, with the remedy.
        return status.WithConditions($"this node lags: {lag with { Failure = null }}")
            .WithObjectCondition(new NodeCondition(ConditionType, IsTrue: true, lag.Failure is null ? "Backlog" : "Failing", $"{lag}"));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        metrics.Set("fabric_lag_seconds", "Age of the oldest change that this node has received and not yet put into effect.",
            status.Queues.Where(queue => queue.Applies is not null).Select(queue => queue.LongestWait.TotalSeconds).DefaultIfEmpty().Max());
        metrics.Set("fabric_work_queue_depth", "Items of a work queue that wait, are being processed, or back off after a failure.", "queue",
            status.Queues.Select(queue => (queue.Name, (double)queue.Depth)));
        metrics.Set("fabric_work_queue_oldest_seconds", "Age of the oldest of those items.", "queue",
            status.Queues.Select(queue => (queue.Name, queue.LongestWait.TotalSeconds)));
        var completed = metrics.Counter("fabric_work_queue_completed_total", "Items that a work queue has completed.", "queue");
        var delay = metrics.Counter("fabric_work_queue_delay_seconds_total", "Sum of the times from adding an item to completing it.", "queue");
        var failures = metrics.Counter("fabric_work_queue_failures_total", "Attempts of a work queue that failed and were retried.", "queue");
        foreach (var queue in status.Queues)
        {
            completed.WithLabels(queue.Name).IncTo(queue.Completed);
            delay.WithLabels(queue.Name).IncTo(queue.TotalDelay.TotalSeconds);
            failures.WithLabels(queue.Name).IncTo(queue.Failures);
        }
        return Task.CompletedTask;
    }
}
