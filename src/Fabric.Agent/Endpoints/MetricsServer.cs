using System.Diagnostics;
using System.Net;
using Fabric.Actors;
using Fabric.Linux.Netlink;
using Microsoft.AspNetCore.Http;

namespace Fabric.Agent.Endpoints;

/// <summary>Answers <c>/metrics</c> on a TCP address.</summary>
/// <remarks>
/// A scrape is always answered. A metric that can't be read keeps its last value, and fabric_event_loop_responding tells whether the event loop answered.
/// </remarks>
public sealed class MetricsServer(
    NodeReader reader, INodeJournal journal, NodeMetrics metrics, IEnumerable<IMetricSource> sources, TimeProvider time, IAdminObserver observer)
    : IAsyncDisposable
{
    private static readonly TimeSpan LoopDeadline = TimeSpan.FromSeconds(2);

    // A scrape replaces series and increments counters by deltas, so scrapes must not overlap.
    private readonly SemaphoreSlim _scraping = new(1);
    private HttpSocket? _socket;
    private double? _startSeconds;

    /// <summary>The address listened on; throws before <see cref="StartAsync"/>.</summary>
    public string Address => _socket!.Address;

    /// <exception cref="HttpSocketException">The address is in use or not local.</exception>
    public async Task StartAsync(IPEndPoint address, CancellationToken cancellationToken) =>
        _socket = await HttpSocket.ListenAsync(address, HandleAsync, cancellationToken).ConfigureAwait(false);

    public ValueTask DisposeAsync() => _socket?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task HandleAsync(HttpContext context)
    {
        if (context.Request.Path != "/metrics" || !HttpMethods.IsGet(context.Request.Method))
        {
            context.Response.StatusCode = context.Request.Path != "/metrics" ? 404 : 405;
            await context.Response.WriteAsync("GET /metrics\n", context.RequestAborted);
            return;
        }
        try
        {
            var text = await ScrapeAsync(context.RequestAborted);
            context.Response.ContentType = "text/plain; version=0.0.4; charset=utf-8";
            await context.Response.Body.WriteAsync(text, context.RequestAborted);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The scraper disconnected.
            context.Abort();
        }
        catch (Exception e)
        {
            observer.RequestFailed("/metrics", e);
            if (context.Response.HasStarted)
                context.Abort();
            else
                context.Response.StatusCode = 500;
        }
    }

    private async Task<byte[]> ScrapeAsync(CancellationToken cancellationToken)
    {
        var status = await TryReadAsync(() => reader.ReadAsync(cancellationToken).WaitAsync(LoopDeadline, time, cancellationToken));
        var extent = await TryReadAsync(async () => await journal.ReadExtentAsync(cancellationToken));
        await _scraping.WaitAsync(cancellationToken);
        try
        {
            using var process = Process.GetCurrentProcess();
            metrics.Set("process_resident_memory_bytes", "Resident memory size in bytes.", process.WorkingSet64);
            metrics.Set("process_start_time_seconds", "Start time of the process since the Unix epoch in seconds.", _startSeconds ??= StartOf(process));
            metrics.Set("fabric_assemblies", ".NET assemblies that the agent consists of.", AppDomain.CurrentDomain.GetAssemblies().Length);
            metrics.Counter("fabric_allocated_bytes_total", "Bytes allocated on the managed heap.").IncTo(GC.GetTotalAllocatedBytes());
            metrics.Counter("fabric_netlink_messages_total", "Netlink messages sent, without those of libnftables.").IncTo(NetlinkSocket.SentMessages);
            metrics.Set("fabric_ready", "1 if a CNI ADD can be served.", status?.Readiness.IsReady == true);
            metrics.Set("fabric_event_loop_responding", "1 if the event loop answered this scrape; if 0, gauges have earlier values.", status is not null);
            if (extent is not null)
                metrics.Set("fabric_journal_size_bytes", "The journal's size on disk.", extent.SizeBytes);
            if (status is not null)
                await Task.WhenAll(sources.Select(source => CollectAsync(source, status)));
            return await metrics.ExportAsync(cancellationToken);
        }
        finally
        {
            _scraping.Release();
        }

        static double StartOf(Process process) => new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0;
    }

    private async Task<T?> TryReadAsync<T>(Func<Task<T>> read)
        where T : class
    {
        try
        {
            return await read();
        }
        catch (Exception e) when (e is TimeoutException or JournalException)
        {
            observer.RequestFailed("/metrics", e);
            return null;
        }
    }

    private async Task CollectAsync(IMetricSource source, AgentStatus status)
    {
        using var deadline = new CancellationTokenSource(LoopDeadline, time);
        try
        {
            await source.CollectAsync(metrics, status, deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            // A source that waits for a slow Open vSwitch keeps its last values.
        }
    }
}
