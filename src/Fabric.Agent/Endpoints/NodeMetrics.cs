using System.Globalization;
using Prometheus;

namespace Fabric.Agent.Endpoints;

/// <summary>Contributes metrics to each scrape.</summary>
public interface IMetricSource
{
    /// <summary>Called off the event loop, for one scrape at a time. If it is cancelled, its metrics keep their last values.</summary>
    Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken);
}

/// <summary>The agent's Prometheus registry, and the events that every agent counts. Thread-safe.</summary>
/// <remarks>Registered only with <c>--metrics-address</c>. A metric is created by its first use, so the start does not wait for the library.</remarks>
public sealed class NodeMetrics(string version)
{
    private readonly Lazy<CollectorRegistry> _registry = new(Metrics.NewCustomRegistry);
    private volatile bool _isJournalWritable = true;

    private MetricFactory Factory => field ??= Metrics.WithCustomRegistry(_registry.Value);

    private Histogram CniSeconds =>
        Histogram("fabric_cni_request_seconds", "Time from a CNI call's arrival to its answer.", 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10);

    private Counter AppendsUnknown => Counter("fabric_journal_appends_unknown_total", "Appends whose outcome was not known at once.");

    private Counter ActorRestarts => Counter("fabric_actor_restarts_total", "How often an actor has failed and recovered from its journal.");

    private Counter Drifts => Counter("fabric_drift_found_total", "Audits that found foreign or missing flows.");

    private Counter PodEventsDropped => Counter("fabric_pod_events_dropped_total", "Pod Events that were dropped because the Kubernetes API did not accept them in time.");

    public Counter Counter(string name, string help, params string[] labels) => Factory.CreateCounter(name, help, labels);

    public Histogram Histogram(string name, string help, params double[] buckets) =>
        Factory.CreateHistogram(name, help, new HistogramConfiguration { Buckets = buckets });

    /// <summary>Sets a gauge without labels.</summary>
    public void Set(string name, string help, double value) => Factory.CreateGauge(name, help).Set(value);

    public void Set(string name, string help, bool value) => Set(name, help, value ? 1 : 0);

    /// <summary>Replaces all series of a gauge with one label.</summary>
    public void Set(string name, string help, string label, IEnumerable<(string Label, double Value)> series) =>
        Set(name, help, [label], series.Select(s => (new[] { s.Label }, s.Value)));

    /// <summary>Replaces all series of a gauge.</summary>
    public void Set(string name, string help, string[] labels, IEnumerable<(string[] Labels, double Value)> series)
    {
        var gauge = Factory.CreateGauge(name, help, labels);
        foreach (var old in gauge.GetAllLabelValues())
            gauge.RemoveLabelled(old);
        foreach (var (values, value) in series)
            gauge.WithLabels(values).Set(value);
    }

    /// <param name="code">The CNI error code; 0 for success.</param>
    public void CniAnswered(string command, int code, TimeSpan duration)
    {
        Counter("fabric_cni_requests_total", "CNI calls answered, by command and error code (0 is success).", "command", "code")
            .WithLabels(command, code.ToString(CultureInfo.InvariantCulture)).Inc();
        CniSeconds.Observe(duration.TotalSeconds);
    }

    public void AppendOutcomeUnknown() => AppendsUnknown.Inc();

    public void ActorRestarted() => ActorRestarts.Inc();

    public void DriftFound() => Drifts.Inc();

    public void PodEventDropped() => PodEventsDropped.Inc();

    public void SetJournalWritable(bool isWritable) => _isJournalWritable = isWritable;

    /// <summary>All metrics in Prometheus' text format 0.0.4.</summary>
    public async Task<byte[]> ExportAsync(CancellationToken cancellationToken)
    {
        // Publish these even at zero, because rate() needs an initial sample.
        CniSeconds.Publish();
        Array.ForEach([AppendsUnknown, ActorRestarts, Drifts, PodEventsDropped], counter => counter.Publish());
        Set("fabric_journal_writable", "1 unless the last attempt to write the journal failed.", _isJournalWritable);
        Set("fabric_build_info", "The agent's version.", "version", [(version, 1)]);
        using var text = new MemoryStream();
        await _registry.Value.CollectAndExportAsTextAsync(text, cancellationToken);
        return text.ToArray();
    }
}
