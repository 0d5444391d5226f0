using System.Threading.Channels;
using Fabric.Actors;
using Fabric.Archive;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <summary>Merges segments and enforces the retention in the background. No answer depends on either.</summary>
internal sealed partial class Maintenance(SegmentMerger merger, ArchiveRetention retention, ServerMetrics metrics, TimeProvider time, ILogger<Maintenance> log)
    : BackgroundService
{
    private const int Mergers = 4, MaxQueued = 50_000;

    private static readonly TimeSpan s_retentionInterval = TimeSpan.FromMinutes(1);

    /// <summary>If it is full, an hour stays in its pieces.</summary>
    private readonly Channel<SegmentId> _due = Channel.CreateBounded<SegmentId>(MaxQueued);

    public void Stored(SegmentId id)
    {
        if (SegmentMerger.IsDue(id))
            _due.Writer.TryWrite(id);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => TaskGroup.RunAsync(term =>
    [
        EnforceRetentionAsync(term),
        Parallel.ForEachAsync(_due.Reader.ReadAllAsync(term), new ParallelOptions { MaxDegreeOfParallelism = Mergers, CancellationToken = term },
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
            metrics.MaintenanceFailed(job);
            Failed(job, e.Message);
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "{Job} failed: {Reason}")]
    private partial void Failed(string job, string reason);
}
