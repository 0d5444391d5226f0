using System.Threading.Channels;
using Fabric.Actors;
using Fabric.Archive;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Merges segments (uploaded time slices of a node's history) and enforces retention in the background. Queries depend on neither job.</summary>
internal sealed partial class Maintenance(SegmentMerger merger, ArchiveRetention retention, ServerMetrics metrics, TimeProvider time, ILogger<Maintenance> log)
    : BackgroundService
{
    private const int MaxParallelMerges = 4, MaxQueued = 50_000;

    private static readonly TimeSpan s_retentionInterval = TimeSpan.FromMinutes(1);

    /// <summary>The uploads that trigger a merge. If the queue is full, the merge is skipped.</summary>
    private readonly Channel<SegmentId> _mergeQueue = Channel.CreateBounded<SegmentId>(MaxQueued);

    public void OnSegmentStored(SegmentId id)
    {
        if (SegmentMerger.IsDue(id))
            _mergeQueue.Writer.TryWrite(id);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => TaskGroup.RunAsync(groupToken =>
    [
        EnforceRetentionAsync(groupToken),
        Parallel.ForEachAsync(_mergeQueue.Reader.ReadAllAsync(groupToken),
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallelMerges, CancellationToken = groupToken },
            async (id, token) => await TryAsync("merge", () => merger.MergeAsync(id.Node, id.From, token))),
    ], stoppingToken);

    private async Task EnforceRetentionAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await TryAsync("retention", () => retention.EnforceAsync(cancellationToken));
            await Task.Delay(s_retentionInterval, time, cancellationToken);
        }
    }

    private async Task TryAsync(string job, Func<Task> run)
    {
        try
        {
            await run();
        }
        catch (Exception e) when (e is ArchiveException or InvalidDataException)
        {
            metrics.CountMaintenanceFailure(job);
            Failed(job, e.Message);
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "{Job} failed: {Reason}")]
    private partial void Failed(string job, string reason);
}
