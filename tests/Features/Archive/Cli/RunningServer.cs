using System.Collections.Concurrent;
using System.Net;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Archive.Agent;
using Fabric.HistoryServer;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Cli.Tests;

/// <summary>A history server in this process, with the agent's client. Its clock is set by hand, and its periodic jobs run only on request.</summary>
internal sealed class RunningServer : TimeProvider, ILoggerProvider, IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private readonly WebApplication _application;
    private readonly TaskCompletionSource _jobsHaveRun = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _timers;

    private RunningServer(IObjectStore? store, Retention? limits, IKubernetesApi? api)
    {
        Store = new FaultyStore(store ?? new VolumeStore(Storage));
        Certificates = LabHistoryCertificates.Create(Folder);
        var anyPort = new IPEndPoint(IPAddress.Loopback, 0);
        var options = new ServerOptions(anyPort, anyPort, Certificates.Server, limits ?? new Retention(TimeSpan.FromDays(1), 1 << 20))
        {
            VerifiesNodes = api is not null,
        };
        _application = ServerHost.Build(options, Store, api, this);
        Get<ILoggerFactory>().AddProvider(this);
    }

    public DateTimeOffset Now { get; set; } = DateTimeOffset.UtcNow;

    public string Folder => _folder.FullName;

    /// <summary>The default volume.</summary>
    public string Storage => Path.Combine(Folder, "storage");

    public FaultyStore Store { get; }

    public LabHistoryCertificates Certificates { get; }

    public ConcurrentQueue<string> Log { get; } = [];

    public string Url => _application.Urls.First();

    public string MetricsUrl => _application.Urls.Last();

    /// <param name="api">With it, agents must prove their node.</param>
    public static async Task<RunningServer> StartAsync(IObjectStore? store = null, Retention? limits = null, IKubernetesApi? api = null)
    {
        var server = new RunningServer(store, limits, api);
        await server._application.StartAsync();
        await server._jobsHaveRun.Task.WaitAsync(TimeSpan.FromMinutes(1));
        return server;
    }

    /// <summary>A segment with one record.</summary>
    public static Segment SegmentOf(SegmentId id, byte[] value, params IEnumerable<string> addedTerms)
    {
        using var writer = new SegmentWriter();
        writer.Add($"key/{id.From.UtcTicks}", value);
        var identity = new NodeIdentity("uid", [IpAddress.Parse("fd00::1")], [Cidr.Parse("10.244.1.0/24")]);
        return writer.Finish(new SegmentHeader(id, identity, [new("journal.db", 3, 7, 9)], false, ["pods/a/b"], [.. addedTerms], []));
    }

    /// <summary>The first second of an hour.</summary>
    public static Segment SegmentAt(DateTimeOffset time, string node = "a", byte[]? value = null)
    {
        var from = SegmentId.HourOf(time);
        return SegmentOf(new SegmentId(new NodeName(node), from, from, from.AddSeconds(1)), value ?? [.. "value"u8]);
    }

    public T Get<T>()
        where T : notnull => _application.Services.GetRequiredService<T>();

    /// <param name="tls">The client's folder; null for the agents'.</param>
    /// <param name="node">The node that the client claims to run on.</param>
    public ServerConnection Connect(string? tls = null, NodeName? node = null) =>
        new(new ArchiveOptions(new Uri(Url), null, tls ?? Certificates.Agent, default), null, this) { Node = node };

    /// <summary>Sends a request on a new connection.</summary>
    public async Task<byte[]> SendAsync(string path, byte[]? body = null, string? tls = null)
    {
        using var connection = Connect(tls);
        return await connection.SendAsync(path, body, default);
    }

    public Task<byte[]> UploadAsync(Segment segment) => SendAsync(ArchiveRoutes.Segment, segment.Bytes);

    public async Task<string> ReadMetricsAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        return await http.GetStringAsync($"{MetricsUrl}/metrics");
    }

    /// <summary>Waits for the merges, and then runs each periodic job.</summary>
    public async Task MaintainAsync(int times = 1)
    {
        var maintenance = Get<Maintenance>();
        await LabWait.UntilAsync(() => Task.FromResult(maintenance.PendingMerges == 0), "the merges end", TimeSpan.FromMinutes(2));
        foreach (var job in Enumerable.Repeat(Job.All.Remove(Job.Merge), times).SelectMany(jobs => jobs))
            await maintenance.RunAsync(job, default);
    }

    /// <summary>A step of the wall clock, which the monotonic clock does not make.</summary>
    public TimeSpan ClockStep { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Now.UtcTicks;

    public override DateTimeOffset GetUtcNow() => Now + ClockStep;

    /// <summary>A timer that never fires. Each periodic job creates one after its first run.</summary>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (Interlocked.Increment(ref _timers) == Job.All.Length - 1)
            _jobsHaveRun.SetResult();
        return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync();
        await _application.DisposeAsync();
        Store.Dispose();
        _folder.Delete(recursive: true);
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => new CallbackLogger(Log.Enqueue);

    void IDisposable.Dispose()
    {
    }
}
