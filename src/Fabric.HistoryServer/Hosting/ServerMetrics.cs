using Prometheus;

namespace Fabric.HistoryServer;

/// <summary>The history server's Prometheus metrics. A team is a namespace-scoped user.</summary>
internal sealed class ServerMetrics
{
    private readonly CollectorRegistry _registry = Metrics.NewCustomRegistry();
    private readonly Counter _requests, _failures, _queries, _refusals;
    private readonly Gauge _available;

    public ServerMetrics(IObjectStore store, ArchiveRetention retention, ServerHealth health, TimeProvider time)
    {
        var factory = Metrics.WithCustomRegistry(_registry);
        _requests = factory.CreateCounter("fabric_history_server_requests_total", "Requests by method and HTTP status.", "method", "code");
        _failures = factory.CreateCounter("fabric_history_server_maintenance_failures_total", "Failed runs of a background task.", "task");
        _queries = factory.CreateCounter("fabric_history_server_questions_total", "Queries by namespace-scoped and cluster-wide users.", "scope");
        _refusals = factory.CreateCounter("fabric_history_server_refused_questions_total", "Rejected or aborted user queries, by HTTP status.", "code");
        _available = factory.CreateGauge("fabric_history_server_api_available", "1 if users can query history through the API server.");
        var size = factory.CreateGauge("fabric_history_server_stored_bytes", "The size of all segments.");
        var age = factory.CreateGauge("fabric_history_server_retained_seconds", "The age of the oldest stored hour of history.");
        var failing = factory.CreateGauge("fabric_history_server_maintenance_failing", "1 while a background task keeps failing.", "task");
        var s3Requests = factory.CreateCounter("fabric_history_server_s3_requests_total", "Requests to the bucket, without retries.", "operation");
        _registry.AddBeforeCollectCallback(() =>
        {
            size.Set(retention.UsedBytes);
            age.Set((time.GetUtcNow() - retention.Oldest)?.TotalSeconds ?? 0);
            foreach (var job in Job.All)
                failing.WithLabels(job.Name).Set(health.FaultOf(job) is null ? 0 : 1);
            foreach (var (operation, count) in store.ReadStatus().Requests)
                s3Requests.WithLabels(operation).IncTo(count);
        });
    }

    public void CountRequest(bool isUpload, int status) => _requests.WithLabels(isUpload ? "PUT" : "GET", $"{status}").Inc();

    public void CountQuery(bool isTeam) => _queries.WithLabels(isTeam ? "namespace" : "cluster").Inc();

    public void CountRejectedQuery(int status) => _refusals.WithLabels($"{status}").Inc();

    public void SetApiAvailable(bool isAvailable) => _available.Set(isAvailable ? 1 : 0);

    public void CountMaintenanceFailure(Job job) => _failures.WithLabels(job.Name).Inc();

    public Task WriteAsync(Stream output, CancellationToken cancellationToken) => _registry.CollectAndExportAsTextAsync(output, cancellationToken);
}
