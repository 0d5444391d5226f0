using Prometheus;

namespace Fabric.HistoryServer;

/// <summary>The history server's Prometheus metrics. A team is a namespace-scoped user.</summary>
internal sealed class ServerMetrics
{
    private readonly CollectorRegistry _registry = Metrics.NewCustomRegistry();
    private readonly Counter _requests, _failures, _queries, _refusals;
    private readonly Gauge _available;

    public ServerMetrics(ArchiveRetention retention, TimeProvider time)
    {
        var factory = Metrics.WithCustomRegistry(_registry);
        _requests = factory.CreateCounter("fabric_history_server_requests_total", "Requests by method and HTTP status.", "method", "code");
        _failures = factory.CreateCounter("fabric_history_server_maintenance_failures_total", "Failed merges and rounds of retention.", "task");
        _queries = factory.CreateCounter("fabric_history_server_questions_total", "Queries by namespace-scoped and cluster-wide users.", "scope");
        _refusals = factory.CreateCounter("fabric_history_server_refused_questions_total", "Rejected or aborted user queries, by HTTP status.", "code");
        _available = factory.CreateGauge("fabric_history_server_api_available", "1 if users can query history through the API server.");
        var size = factory.CreateGauge("fabric_history_server_stored_bytes", "The size of all segments.");
        var age = factory.CreateGauge("fabric_history_server_retained_seconds", "The age of the oldest stored hour of history.");
        _registry.AddBeforeCollectCallback(() =>
        {
            size.Set(retention.UsedBytes);
            age.Set((time.GetUtcNow() - retention.Oldest)?.TotalSeconds ?? 0);
        });
    }

    public void CountRequest(bool isUpload, int status) => _requests.WithLabels(isUpload ? "PUT" : "GET", $"{status}").Inc();

    public void CountQuery(bool isTeam) => _queries.WithLabels(isTeam ? "namespace" : "cluster").Inc();

    public void CountRejectedQuery(int status) => _refusals.WithLabels($"{status}").Inc();

    public void SetApiAvailable(bool isAvailable) => _available.Set(isAvailable ? 1 : 0);

    public void CountMaintenanceFailure(string job) => _failures.WithLabels(job).Inc();

    public Task WriteAsync(Stream output, CancellationToken cancellationToken) => _registry.CollectAndExportAsTextAsync(output, cancellationToken);
}
