using System.Threading.Channels;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Runs the background jobs. Queries depend on none of them, and no failure of one ends the server or holds up another.</summary>
internal sealed partial class Maintenance(IObjectStore store, SegmentMerger merger, ArchiveRetention retention, NodeIndex index, CertificateMonitor certificate,
    ServerHealth health, ServerMetrics metrics, TimeProvider time, ILogger<Maintenance> log) : BackgroundService
{
    private const int MaxParallelMerges = 4, MaxQueued = 50_000;

    private static readonly TimeSpan s_interval = TimeSpan.FromMinutes(1), s_firstRetry = TimeSpan.FromSeconds(5);

    /// <summary>The uploads that trigger a merge. If the queue is full, the merge is skipped.</summary>
    private readonly Channel<SegmentId> _mergeQueue = Channel.CreateBounded<SegmentId>(MaxQueued);

    private readonly WarningLimiter _mergeWarnings = new(time);
    private DateTimeOffset _allDaysPackedAt;
    private bool _hasReportedVersioning;
    private int _pendingMerges;

    /// <summary>The merges that wait or run.</summary>
    public int PendingMerges => Volatile.Read(ref _pendingMerges);

    public void OnSegmentStored(SegmentId id)
    {
        if (SegmentMerger.IsDue(id) && _mergeQueue.Writer.TryWrite(id))
            Interlocked.Increment(ref _pendingMerges);
    }

    /// <summary>Runs a periodic job once.</summary>
    /// <returns>Whether it has succeeded.</returns>
    public Task<bool> RunAsync(Job job, CancellationToken cancellationToken) => TryAsync(job,
        job == Job.Retention ? EnforceRetentionAsync : job == Job.Index ? PackIndexAsync : certificate.CheckAsync, cancellationToken);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => TaskGroup.RunAsync(groupToken =>
    [
        // A volume's methods block, so each job gets its own task.
        .. Job.All.Remove(Job.Merge).Select(job => Task.Run(() => RepeatAsync(job, groupToken), groupToken)),
        Parallel.ForEachAsync(_mergeQueue.Reader.ReadAllAsync(groupToken),
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallelMerges, CancellationToken = groupToken }, MergeAsync),
    ], stoppingToken);

    private async Task RepeatAsync(Job job, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(s_firstRetry, s_interval);
        while (true)
        {
            var hasSucceeded = await RunAsync(job, cancellationToken);
            if (hasSucceeded)
                backoff.Reset();
            await Task.Delay(hasSucceeded ? s_interval : backoff.Next(), time, cancellationToken);
        }
    }

    private async ValueTask MergeAsync(SegmentId id, CancellationToken cancellationToken)
    {
        await TryAsync(Job.Merge, token => merger.MergeAsync(id.Node, id.From, token), cancellationToken);
        Interlocked.Decrement(ref _pendingMerges);
    }

    private Task EnforceRetentionAsync(CancellationToken cancellationToken)
    {
        if (store.ReadStatus().IsVersioned && !_hasReportedVersioning)
        {
            _hasReportedVersioning = true;
            LogVersionedBucket();
        }
        return retention.EnforceAsync(cancellationToken);
    }

    private async Task PackIndexAsync(CancellationToken cancellationToken)
    {
        var allDays = time.GetUtcNow() - _allDaysPackedAt > TimeSpan.FromDays(1);
        await index.PackAsync(allDays, cancellationToken);
        if (allDays)
            _allDaysPackedAt = time.GetUtcNow();
    }

    private async Task<bool> TryAsync(Job job, Func<CancellationToken, Task> run, CancellationToken cancellationToken)
    {
        try
        {
            await run(cancellationToken);
            health.RecordSuccess(job);
            return true;
        }
        // Any exception that left a background service would stop the server, and again after each restart.
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            metrics.CountMaintenanceFailure(job);
            var isReported = health.FaultOf(job) == e.Message;
            health.RecordFailure(job, e.Message, isReasonStable: job == Job.Certificate);
            if (!isReported && (job != Job.Merge || _mergeWarnings.TryAcquire()))
                LogFailed(job.Failure, e.Message, e is ArchiveException or InvalidDataException or IOException or KubernetesException ? null : e);
            return false;
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "{Failure}: {Reason}")]
    private partial void LogFailed(string failure, string reason, Exception? unexpected);

    [LoggerMessage(2, LogLevel.Warning, "the bucket is versioned, so it shrinks only if it has the lifecycle rule of docs/reference/history-server.md")]
    private partial void LogVersionedBucket();
}
