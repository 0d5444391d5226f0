using Prometheus;

namespace Fabric.HistoryServer;

/// <summary>The server's Prometheus metrics.</summary>
internal sealed class ServerMetrics
{
    private readonly CollectorRegistry _registry = Metrics.NewCustomRegistry();
    private readonly Counter _requests, _failures;

    public ServerMetrics(ArchiveRetention retention, TimeProvider time)
    {
        var factory = Metrics.WithCustomRegistry(_registry);
        _requests = factory.CreateCounter("fabric_history_server_requests_total", "Requests by method and HTTP status.", "method", "code");
        _failures = factory.CreateCounter("fabric_history_server_maintenance_failures_total", "Failed merges and rounds of retention.", "task");
        var size = factory.CreateGauge("fabric_history_server_stored_bytes", "The size of all segments.");
        var age = factory.CreateGauge("fabric_history_server_retained_seconds", "The age of the oldest hour.");
        _registry.AddBeforeCollectCallback(() =>
        {
            size.Set(retention.UsedBytes);
            age.Set((time.GetUtcNow() - retention.Oldest)?.TotalSeconds ?? 0);
        });
    }

    public void Answered(bool isUpload, int status) => _requests.WithLabels(isUpload ? "PUT" : "GET", $"{status}").Inc();

    public void MaintenanceFailed(string job) => _failures.WithLabels(job).Inc();

    public Task WriteAsync(Stream output, CancellationToken cancellationToken) => _registry.CollectAndExportAsTextAsync(output, cancellationToken);
}
