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
public sealed class PodEvents(IKubernetesApi api, NodeName node, WorkQueues queues, ILogger<PodEvents> log, NodeMetrics? metrics) : IPodCallObserver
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
    private readonly PodEventWriter _writer = new(api, node, queues.Time);
    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("events") { MaxBackoff = MaxBackoff });

    // Whether successful CNI calls are queued too. They matter only while they may clear an earlier failure.
    private volatile bool _queuesSuccesses;
    private string? _fault;

    /// <summary>Raised on the event loop with the error of each ADD that is reported as an Event.</summary>
    public event Action<PodRef, string>? AttachFailed;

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
            series = new PodEventSeries(pod, reason, queues.Time.GetUtcNow());
        if (_series.Count == MaxSeries)
        {
            if (!_series.GetAt(0).Value.IsWritten)
                metrics?.PodEventDropped();
            _series.RemoveAt(0);
        }
        _series.Add(key, series);
        series.Add($"{KubectlCommands.Rewrite(message, node)} (node {node})", queues.Time.GetUtcNow());
        _queue.Add();
    }

    /// <summary>Writes until cancelled; events that are still unwritten then are lost.</summary>
    public Task RunAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(groupToken => [ProcessCallsAsync(groupToken), _queue.RunAsync(WriteNextAsync, groupToken)], cancellationToken);

    private async Task ProcessCallsAsync(CancellationToken cancellationToken)
    {
        while (await _calls.Reader.WaitToReadAsync(cancellationToken))
        {
            // Until the earlier failures are evaluated, a success may clear one of them, so it must not be skipped.
            _queuesSuccesses = true;
            while (_calls.Reader.TryRead(out var call))
            {
                if (_failures.Evaluate(call, Now()) is not var (reason, message))
                    continue;
                Report(call.Pod, reason, $"{message}; fabric events --correlation {call.Correlation} shows the details");
                if (call.IsAdd)
                    AttachFailed?.Invoke(call.Pod, call.Message);
            }
            _queuesSuccesses = _failures.HasFailures;
        }
    }

    private async ValueTask<WorkResult> WriteNextAsync(CancellationToken cancellationToken)
    {
        foreach (var (key, _) in _series.Where(s => s.Value.IsWritten && queues.Time.GetUtcNow() - s.Value.LastAt > EventLifetime).ToList())
            _series.Remove(key);
        if (_series.Values.Where(s => !s.IsWritten).MinBy(s => s.NotBefore) is not { } series)
            return WorkResult.Done;
        if (series.NotBefore > Now())
            return WorkResult.RequeueAfter(series.NotBefore - Now());
        try
        {
            await _writer.WriteAsync(series, cancellationToken);
            _fault = null;
        }
        catch (KubernetesException e)
        {
            if (_fault != e.Message)
                log.LogWarning("the event {Event} of pod {Pod} could not be written: {Reason}", series.Reason, series.Pod, e.Message);
            _fault = e.Message;
            if (e.IsTransient || e.Fault is ApiFault.Conflict or ApiFault.Unauthorized)
                return e.ToWorkResult();
            // The event's namespace is being deleted, or the API server will never accept the event.
            _series.Remove((series.Pod, series.Reason));
            metrics?.PodEventDropped();
        }
        return WorkResult.RequeueAfter(TimeSpan.Zero);
    }

    private static void CountDropped(NodeMetrics? metrics, PodCall dropped)
    {
        if (dropped.Code != 0)
            metrics?.PodEventDropped();
    }

    private TimeSpan Now() => queues.Time.GetElapsedTime(0);
}
