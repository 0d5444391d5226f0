using System.Text.Json;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Entities;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Archive.Agent;

/// <summary>Uploads the node's history at intervals. The node's own files are the only buffer, so an absent server costs no memory.</summary>
/// <remarks>
/// Each upload is a segment: a file with the history of one time range. Runs on the event loop; file reads and
/// uploads run on the thread pool.
/// </remarks>
/// <param name="traffic">Null if flow records are off.</param>
internal sealed class Uploader(ArchiveOptions options, ServerConnection server, StateDirectory directory, Func<NodeState> state, WorkQueues queues,
    ILogger<Uploader> log, ITrafficFile? traffic = null) : IAgentPart, IStatusSource, IMetricSource
{
    /// <summary>While catching up, the uploader pauses for this multiple of the time that it took to read a segment.</summary>
    private const int PauseFactor = 4;

    /// <summary>A grace period, so that a server restart is not reported as a fault.</summary>
    private static readonly TimeSpan s_gracePeriod = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _uploadLock = new(1);
    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("history-upload") { MaxBackoff = options.Interval });
    private readonly TimeProvider _time = queues.Time;
    private readonly DateTimeOffset _started = queues.Time.GetUtcNow();
    private NodeExporter? _export;
    private DateTimeOffset? _archivedUntil;
    private string? _fault;
    private ServerCondition? _serverCondition;
    private long _sentBytes;

    private TimeSpan Lag => _time.GetUtcNow() - (_archivedUntil ?? _started);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _queue.RunAsync(async token =>
            {
                await UploadAsync(token);
                return _fault is null ? WorkResult.RequeueAfter(options.Interval) : WorkResult.FailedIf(_fault);
            }, cancellationToken);
        }
        finally
        {
            // Upload once more at shutdown, because the node may be about to be deleted.
            await UploadWithTimeoutAsync(s_stopTimeout);
            server.Dispose();
        }
    }

    /// <summary>Uploads all pending history, unless the server is known to be unavailable.</summary>
    public Task FlushAsync(TimeSpan timeout) => _fault is null ? UploadWithTimeoutAsync(timeout) : Task.CompletedTask;

    public AgentStatus AddTo(AgentStatus status)
    {
        status = _serverCondition?.AddTo(status) ?? status;
        var isLate = Lag > options.Interval + s_gracePeriod;
        if (!isLate && _archivedUntil is not null)
            return status.WithObjectCondition(new NodeCondition(ArchiveFeature.Condition, IsTrue: true, "Current", "the history server has this node's history"));
        var message = $"this node's newest history is not archived: {_fault ?? "it is being uploaded"}";
        return status.WithConditions(isLate ? message : null)
            .WithObjectCondition(new NodeCondition(ArchiveFeature.Condition, IsTrue: false, _fault is null ? "CatchingUp" : "UploadFailed", message));
    }

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        metrics.Set("fabric_history_lag_seconds", "The age of the newest history that the history server has of this node.", Math.Max(0, Lag.TotalSeconds));
        metrics.Counter("fabric_history_sent_bytes_total", "Bytes uploaded to the history server.").IncTo(_sentBytes);
        return Task.CompletedTask;
    }

    private async Task UploadWithTimeoutAsync(TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout, _time);
        try
        {
            await UploadAsync(deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            log.LogDebug("the history was not uploaded within {Seconds:0} s", timeout.TotalSeconds);
        }
    }

    private async Task UploadAsync(CancellationToken cancellationToken)
    {
        await _uploadLock.WaitAsync(cancellationToken);
        try
        {
            await CatchUpAsync(cancellationToken);
            if (_fault is not null)
                log.LogInformation("uploads to the history server have resumed");
            _fault = null;
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            // An unhandled exception would stop the agent, which no server response may cause.
            if (_fault is null)
                log.LogWarning("the history can't be uploaded, and stays on this node until a retry succeeds: {Reason}", e.Message);
            _fault = e.Message;
        }
        finally
        {
            _uploadLock.Release();
        }
    }

    private async Task CatchUpAsync(CancellationToken cancellationToken)
    {
        if (state() is not { Agent: { } agent } current)
            return;
        // Keep the exporter only if all uploads succeed. After a failure, ask the server where its copy of the history ends, and resume there.
        var export = _export ?? await ResumeAsync(agent.Node, cancellationToken);
        _export = null;
        await (traffic?.StoreAsync(cancellationToken) ?? Task.CompletedTask);
        var (now, identity) = (_time.GetUtcNow(), new NodeIdentity(agent.NodeUid, LocalNodeAddresses.Of(current.Bridge.Configured), current.PodCidrs));
        while (_time.GetTimestamp() is var startedAt
            && await Task.Run(() => export.ReadNextAsync(identity, now, cancellationToken), cancellationToken) is { } segment)
        {
            var elapsed = _time.GetElapsedTime(startedAt);
            var receipt = await Task.Run(() => server.SendAsync(ArchiveRoutes.Segment, segment.Bytes, cancellationToken), cancellationToken);
            _serverCondition = ServerCondition.Parse(receipt);
            (_archivedUntil, _sentBytes) = (segment.Id.To, _sentBytes + segment.Bytes.Length);
            if (now - segment.Id.To > options.Interval + s_gracePeriod)
                await Task.Delay(elapsed * PauseFactor, _time, cancellationToken);
        }
        _export = export;
    }

    private async Task<NodeExporter> ResumeAsync(NodeName node, CancellationToken cancellationToken)
    {
        var response = await Task.Run(() => server.SendAsync($"{ArchiveRoutes.Position}?node={node}", null, cancellationToken), cancellationToken);
        var position = JsonSerializer.Deserialize(response, ArchiveJson.Default.UploadPosition) ?? throw new JsonException("the server's answer is null");
        _archivedUntil = position.Last?.Id.To;
        return new NodeExporter(node, directory.JournalPath, position);
    }
}
