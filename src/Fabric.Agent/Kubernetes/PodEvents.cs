using System.Threading.Channels;
using Fabric.Actors;
using Fabric.Agent.CniServer;
using Fabric.Agent.Endpoints;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Reports pods' failed attachments as Events on the Pods, where <c>kubectl describe pod</c> shows them.</summary>
/// <remarks>
/// <see cref="Answered"/> may be called from any thread, and only queues; everything else lives on the event loop. If too many events are waiting for the API
/// server, the oldest events are dropped and counted.
/// </remarks>
/// <param name="metrics">Counts the dropped events; null counts nothing.</param>
public sealed class PodEvents(IKubernetesApi api, NodeName node, TimeProvider time, ILogger<PodEvents> log, NodeMetrics? metrics) : IPodCallObserver
{
    /// <summary>The limit of series in memory, written or not. A series is one Event that counts the repeats of one reason for one pod.</summary>
    public const int MaxSeries = 512;

    private const int MaxQueued = 512;

    public const string AnnotationsIgnored = "FabricAnnotationsIgnored";

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    /// <summary>As long as the API server keeps an Event.</summary>
    private static readonly TimeSpan EventLifetime = TimeSpan.FromHours(1);

    private readonly Channel<PodCall> _calls = Channel.CreateBounded<PodCall>(
        new BoundedChannelOptions(MaxQueued) { FullMode = BoundedChannelFullMode.DropOldest, SingleReader = true },
        dropped => CountDropped(metrics, dropped));

    private readonly PodFailures _failures = new();
    private readonly OrderedDictionary<(PodRef Pod, string Reason), PodEventSeries> _series = [];
    private readonly PodEventWriter _writer = new(api, node, time);
    private readonly AsyncSignal _wake = new();
    private readonly Backoff _backoff = new(MaxBackoff);

    // Whether successful CNI calls are queued too. They matter only while they may clear an earlier failure.
    private volatile bool _queuesSuccesses;
    private TimeSpan _notBefore;
    private string? _fault;

    /// <inheritdoc/>
    public void Answered(PodCall call)
    {
        if (call.Code != 0 || _queuesSuccesses || _calls.Reader.Count > 0)
            _calls.Writer.TryWrite(call);
    }

    /// <summary>Queues an Event for a pod. Called on the event loop; returns at once.</summary>
    public void Report(PodRef pod, string reason, string message)
    {
        var key = (pod, reason);
        if (!_series.Remove(key, out var series))
            series = new PodEventSeries(pod, reason, time.GetUtcNow());
        if (_series.Count == MaxSeries)
        {
            if (!_series.GetAt(0).Value.IsWritten)
                metrics?.PodEventDropped();
            _series.RemoveAt(0);
        }
        _series.Add(key, series);
        series.Add($"{KubectlCommands.Rewrite(message, node)} (node {node})", time.GetUtcNow());
        _wake.Set();
    }

    /// <summary>Writes until cancelled; events that are still unwritten then are lost.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(groupToken => [ProcessCallsAsync(groupToken), WriteAsync(groupToken)], cancellationToken);

    private async Task ProcessCallsAsync(CancellationToken cancellationToken)
    {
        while (await _calls.Reader.WaitToReadAsync(cancellationToken))
        {
            // Until the earlier failures are evaluated, a success may clear one of them, so it must not be skipped.
            _queuesSuccesses = true;
            while (_calls.Reader.TryRead(out var call))
            {
                if (_failures.Evaluate(call, Now()) is var (reason, message))
                    Report(call.Pod, reason, $"{message}; fabric events --correlation {call.Correlation} shows the details");
            }
            _queuesSuccesses = _failures.HasFailures;
        }
    }

    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var (next, due) = Next();
            if (next is null)
                await _wake.WaitAsync(cancellationToken);
            else if (due > Now())
                await _wake.WaitAsync(due - Now(), time, cancellationToken);
            else
                await WriteAsync(next, cancellationToken);
        }
    }

    /// <summary>The next series to write, and when it is due.</summary>
    private (PodEventSeries? Series, TimeSpan Due) Next()
    {
        foreach (var (key, series) in _series.Where(s => s.Value.IsWritten && time.GetUtcNow() - s.Value.LastAt > EventLifetime).ToList())
            _series.Remove(key);
        var next = _series.Values.Where(s => !s.IsWritten).MinBy(s => s.NotBefore);
        return next is null ? default : (next, next.NotBefore > _notBefore ? next.NotBefore : _notBefore);
    }

    private async Task WriteAsync(PodEventSeries series, CancellationToken cancellationToken)
    {
        try
        {
            await _writer.WriteAsync(series, cancellationToken);
            _backoff.Reset();
            _fault = null;
        }
        catch (KubernetesException e)
        {
            if (_fault != e.Message)
                log.LogWarning("the event {Event} of pod {Pod} could not be written: {Reason}", series.Reason, series.Pod, e.Message);
            _fault = e.Message;
            if (!e.IsTransient && e.Fault is not (ApiFault.Conflict or ApiFault.Unauthorized))
            {
                // The event's namespace is being deleted, or the API server will never accept the event.
                _series.Remove((series.Pod, series.Reason));
                metrics?.PodEventDropped();
                return;
            }
            _notBefore = Now() + _backoff.Next(e.RetryAfter);
        }
    }

    private static void CountDropped(NodeMetrics? metrics, PodCall dropped)
    {
        if (dropped.Code != 0)
            metrics?.PodEventDropped();
    }

    private TimeSpan Now() => time.GetElapsedTime(0);
}
